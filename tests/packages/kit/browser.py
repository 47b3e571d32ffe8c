"""browser.py - headless Chromium, driven through chromedriver's HTTP interface (WebDriver)."""
import base64
import json
import os
import shutil
import subprocess
import tempfile
import time
import urllib.request

ELEMENT = "element-6066-11e4-a52e-4f735466cecf"
TAB, ENTER, ESCAPE, LEFT = "\ue004", "\ue007", "\ue00c", "\ue012"
FLAGS = ["--headless=new", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
         "--disable-component-update", "--disable-sync", "--disable-dev-shm-usage"]


def chromium():
    """Paths of both programs, or None."""
    both = shutil.which("chromium"), shutil.which("chromedriver")
    return both if all(both) else None


class Browser:
    def __init__(self, port, width=1280, height=900):
        self.at, self.size = f"http://127.0.0.1:{port}", (width, height)
        self.port = port

    def __enter__(self):
        self.dir = tempfile.mkdtemp(prefix="weir-browser-")
        program, driver = chromium()
        self.driver = subprocess.Popen([driver, f"--port={self.port}"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        root = ["--no-sandbox"] if os.geteuid() == 0 else []
        options = {"binary": program, "args": [*FLAGS, *root, f"--user-data-dir={self.dir}"]}
        for _ in range(100):
            try:
                self.session = self.call("", {"capabilities": {"alwaysMatch": {"goog:chromeOptions": options}}},
                                         path="/session")["sessionId"]
                break
            except ConnectionRefusedError:
                time.sleep(0.05)
            except urllib.error.URLError as e:
                if not isinstance(e.reason, ConnectionRefusedError):
                    raise
                time.sleep(0.05)
        self.resize(*self.size)
        return self

    def __exit__(self, *_):
        try:
            self.call("", None, method="DELETE")
        finally:
            self.driver.terminate()
            self.driver.wait()
            shutil.rmtree(self.dir, ignore_errors=True)

    def call(self, what, body, method="POST", path=None):
        url = self.at + (path or f"/session/{self.session}{what}")
        ask = urllib.request.Request(url, method=method, data=None if body is None else json.dumps(body).encode(),
                                     headers={"Content-Type": "application/json"})
        with urllib.request.urlopen(ask, timeout=60) as r:
            return json.load(r)["value"]

    def open(self, url):
        self.call("/url", {"url": url})

    def run(self, script):
        return self.call("/execute/sync", {"script": script, "args": []})

    def resize(self, width, height):
        """As a phone or a screen shows it: headless windows have a smallest width, devices have none."""
        self.call("/goog/cdp/execute", {"cmd": "Emulation.setDeviceMetricsOverride", "params": {
            "width": width, "height": height, "deviceScaleFactor": 1, "mobile": width < 600}})

    def dark(self, on):
        self.call("/goog/cdp/execute", {"cmd": "Emulation.setEmulatedMedia", "params": {
            "features": [{"name": "prefers-color-scheme", "value": "dark" if on else "light"}]}})

    def keys(self, text):
        """Each goes to what has the focus at its moment."""
        presses = [{"type": way, "value": key} for key in text for way in ("keyDown", "keyUp")]
        self.call("/actions", {"actions": [{"type": "key", "id": "keyboard", "actions": presses}]})

    def click(self, selector):
        element = self.run(f"return document.querySelector({selector!r})")[ELEMENT]
        self.call(f"/element/{element}/click", {})

    def shot(self, path):
        with open(path, "wb") as f:
            f.write(base64.b64decode(self.call("/screenshot", None, method="GET")))
