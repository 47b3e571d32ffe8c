#!/bin/sh
# venv.sh: provides the tests' Python as build/venv/bin/python3: the version in .python-version, with
# the libraries of tests/requirements.txt.  Debian 12 and 13 lack that version, so there the tests
# use Debian's Python and its libraries, which deploy/setup.sh installs.
set -eu
cd "$(dirname "$0")/../.."
venv=build/venv
python=python$(cat .python-version)
wanted=$("$python" --version 2>/dev/null && cat tests/requirements.txt) || wanted=Debian

mkdir -p build
exec 9>"$venv.lock" && flock 9
[ "$(cat "$venv/contents" 2>/dev/null)" != "$wanted" ] || exit 0
rm -rf "$venv"
if [ "$wanted" = Debian ]; then
	mkdir -p "$venv/bin"
	ln -s /usr/bin/python3 "$venv/bin/python3"
else
	# Some tests run as another user, who cannot follow a link in this user's home.
	"$("$python" -c 'import os, sys; print(os.path.realpath(sys.executable))')" -m venv "$venv"
	"$venv/bin/python3" -m pip install --quiet --requirement tests/requirements.txt
fi
echo "$wanted" >"$venv/contents"
