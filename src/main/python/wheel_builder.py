"""Builds the wheel for pip (PEP 517, PEP 427). Unlike the usual tools it needs no download, and no right to write here."""

import base64
import hashlib
import re
import zipfile
from pathlib import Path

HERE = Path(__file__).parent
TAG = "py3-none-any"


def record_of(name: str, content: bytes) -> str:
    digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=").decode()
    return f"{name},sha256={digest},{len(content)}\n"


def build_wheel(wheel_directory: str, config_settings: object = None, metadata_directory: object = None) -> str:
    project = dict(re.findall(r'^([\w-]+) = "(.*)"$', (HERE / "pyproject.toml").read_text(), re.MULTILINE))
    release = f"{project['name']}-{project['version']}"
    metadata = (
        f"Metadata-Version: 2.1\nName: {project['name']}\nVersion: {project['version']}\nSummary: {project['description']}\n"
        f"License: Apache-2.0\nRequires-Python: {project['requires-python']}\n")
    files = {
        **{f"regionfs/{path.name}": path.read_bytes() for path in sorted((HERE / "regionfs").iterdir()) if path.is_file()},
        f"{release}.dist-info/METADATA": metadata.encode(),
        f"{release}.dist-info/WHEEL": f"Wheel-Version: 1.0\nGenerator: regionfs\nRoot-Is-Purelib: true\nTag: {TAG}\n".encode()}
    record = f"{release}.dist-info/RECORD"
    files[record] = "".join([*map(record_of, files, files.values()), f"{record},,\n"]).encode()
    path = Path(wheel_directory, f"{release}-{TAG}.whl")
    with zipfile.ZipFile(path, "w") as wheel:
        for name, content in files.items():
            wheel.writestr(name, content)
    return path.name
