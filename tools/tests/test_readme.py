"""Tests tools/readme.py on small repositories."""

import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

SCRIPT = Path(__file__).parents[1] / "readme.py"
SERVER = "python3 -u play"
SERVER_SOURCE = """from http.server import HTTPServer, SimpleHTTPRequestHandler
import sys
server = HTTPServer(("127.0.0.1", 0), SimpleHTTPRequestHandler)
print(f"team: http://127.0.0.1:{server.server_port}{sys.argv[1]}")
server.serve_forever()
"""


class Readme(unittest.TestCase):
    def check(self, commands: str, error: str = "") -> None:
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "README.md").write_text(f"```sh\n{commands}\n```\n\n```text\nfalse\n```\n")
        (folder / "play").write_text(SERVER_SOURCE)
        environment = {"PATH": os.environ["PATH"], "CI": "true", "CARGO_TARGET_DIR": "shared"}
        git = ["git", "-c", "user.name=test", "-c", "user.email=test@example.com"]
        for words in [["init", "-q"], ["add", "."], ["commit", "-qm", "test"]]:
            subprocess.run([*git, *words], cwd=folder, env=environment, check=True)
        (folder / "untracked").touch()
        command = [sys.executable, str(SCRIPT), str(folder)]
        ran = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
        self.assertEqual(ran.returncode, 1 if error else 0, ran.stdout + ran.stderr)
        self.assertIn(error, ran.stderr)

    def test_commands_share_a_fresh_clone_without_the_test_settings(self) -> None:
        self.check('test ! -e untracked\ntest -z "$CI$CARGO_TARGET_DIR"\ntouch new\ntest -e new')

    def test_the_exit_code_must_match_the_comment(self) -> None:
        self.check("false   # exits 1")
        self.check("false\ntrue # exits 1", "failed:\n  false\n  true # exits 1")

    def test_a_server_must_serve_its_page(self) -> None:
        self.check(f"{SERVER} /")
        self.check(f"{SERVER} /missing", "commands failed")
        self.check("echo play", "commands failed")

    def test_a_readme_without_commands_is_an_error(self) -> None:
        self.check("# only a comment", "no commands")
