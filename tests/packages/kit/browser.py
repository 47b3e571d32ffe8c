"""browser.py - headless Chromium, driven through chromedriver's HTTP interface (WebDriver)."""
import base64
import contextlib
import json
import os
import shutil
import socket
import subprocess
import tempfile
import urllib.error
import urllib.request

from lib.cluster import Failed, Skipped, wait_for

ELEMENT = "element-6066-11e4-a52e-4f735466cecf"
TAB, ENTER, ESCAPE, LEFT = "\ue004", "\ue007", "\ue00c", "\ue012"
FLAGS = ["--headless=new", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
         "--disable-component-update", "--disable-sync", "--disable-dev-shm-usage"]


def require_chromium():
    if not shutil.which("chromium") or not shutil.which("chromedriver"):
        raise Skipped("chromium and chromium-driver are not installed")
    # Only root runs it without its sandbox, which needs user namespaces or a setuid helper.
    if os.geteuid() and not os.path.exists("/usr/lib/chromium/chrome-sandbox") and subprocess.run(
            ["unshare", "--user", "true"], stderr=subprocess.DEVNULL).returncode:
        raise Skipped("Chromium's sandbox needs user namespaces or the package chromium-sandbox")


class Browser:
    def __init__(self, port, width=1280, height=900):
        self.at, self.size = f"http://127.0.0.1:{port}", (width, height)
        self.port = port

    def __enter__(self):
        require_chromium()
        with contextlib.ExitStack() as stack:
            folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="weir-browser-", ignore_cleanup_errors=True))
            # Chromium writes to the home and temporary directories whatever its profile is.
            driver = stack.enter_context(subprocess.Popen(["chromedriver", f"--port={self.port}", "--silent"],
                                                          env={**os.environ, "HOME": folder, "TMPDIR": folder},
                                                          stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
            stack.callback(driver.terminate)
            wait_for(self.is_listening, 60, "chromedriver to listen")
            root = ["--no-sandbox"] if os.geteuid() == 0 else []
            options = {"binary": shutil.which("chromium"), "args": [*FLAGS, *root, f"--user-data-dir={folder}/profile"]}
            capabilities = {"goog:chromeOptions": options, "goog:loggingPrefs": {"browser": "SEVERE"}}
            self.session = self.call("", {"capabilities": {"alwaysMatch": capabilities}}, path="/session")["sessionId"]
            stack.callback(self.call, "", None, method="DELETE")
            self.resize(*self.size)
            self.cleanup = stack.pop_all()
        return self

    def __exit__(self, *_):
        self.cleanup.close()

    def is_listening(self):
        with socket.socket() as s:
            return s.connect_ex(("127.0.0.1", self.port)) == 0

    def call(self, what, body, method="POST", path=None):
        url = self.at + (path or f"/session/{self.session}{what}")
        ask = urllib.request.Request(url, method=method, data=None if body is None else json.dumps(body).encode(),
                                     headers={"Content-Type": "application/json"})
        try:
            with urllib.request.urlopen(ask, timeout=120) as r:
                return json.load(r)["value"]
        except urllib.error.HTTPError as error:
            raise Failed(f"chromedriver, {path or what}: {error.read(500).decode(errors='replace')}") from None

    def open(self, url):
        self.call("/url", {"url": url})

    def run(self, script):
        return self.call("/execute/sync", {"script": script, "args": []})

    def errors(self):
        """Returns the script errors and violations of the content security policy since the last call."""
        return [e["message"] for e in self.call("/se/log", {"type": "browser"}) if e["source"] != "network"]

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
