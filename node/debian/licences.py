#!/usr/bin/env python3
"""Prints the file `copyright` of the Debian package: the licence of Horahora, and those of all libraries in the program.

usage: licences.py [amd64|arm64]

Needs `cargo fetch` and `npm ci` in web, as every build does."""

import json
import re
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
# Names of licence files, in the folder of a library or one level below it, where bundled C code has its own.
NAMES = re.compile(r"(licen[sc]es?|copying|notice|unlicense|copyright)([-_.].*)?", re.IGNORECASE)
CODE = {".rs", ".py", ".c", ".h", ".html", ".json", ".toml"}
TARGETS = {"amd64": "x86_64-unknown-linux-gnu", "arm64": "aarch64-unknown-linux-gnu"}


def crates() -> list[tuple[str, str, str, Path]]:
    """Name, licence, authors and folder of each crate that is linked into the program."""
    command = ["cargo", "metadata", "--format-version", "1", "--locked", "--filter-platform", target()]
    found = json.loads(subprocess.run(command, cwd=ROOT, stdout=subprocess.PIPE, check=True).stdout)
    packages = {package["id"]: package for package in found["packages"]}
    links = {node["id"]: node["deps"] for node in found["resolve"]["nodes"]}
    todo = [key for key, package in packages.items() if package["name"] == "horahora"]
    linked = set()
    while todo:
        key = todo.pop()
        if key not in linked:
            linked.add(key)
            todo += [dep["pkg"] for dep in links[key] if any(kind["kind"] is None for kind in dep["dep_kinds"])]
    others = (packages[key] for key in linked if packages[key]["source"])
    return [
        (f"{one['name']} {one['version']}", one["license"] or "see below", ", ".join(one["authors"]), Path(one["manifest_path"]).parent)
        for one in others
    ]


def target() -> str:
    if len(sys.argv) > 1:
        return TARGETS[sys.argv[1]]
    version = subprocess.run(["rustc", "-vV"], stdout=subprocess.PIPE, check=True, text=True).stdout
    return re.search(r"host: (\S+)", version)[1]


def scripts() -> list[tuple[str, str, str, Path]]:
    """The same for the packages in the scripts of the web interface."""
    lock = json.loads((ROOT / "web/package-lock.json").read_text(encoding="utf-8"))
    found = []
    for place, package in lock["packages"].items():
        if place and not package.get("dev"):
            name = f"{place.split('node_modules/')[-1]} {package['version']}"
            folder = ROOT / "web" / place
            about = json.loads((folder / "package.json").read_text(encoding="utf-8"))
            author = about.get("author", "")
            author = author.get("name", "") if isinstance(author, dict) else author
            found.append((name, package.get("license", "see below"), author, folder))
    return found


def texts(name: str, licence: str, authors: str, folder: Path) -> list[str]:
    """The licence texts of a library."""
    files = [path for path in [*folder.glob("*"), *folder.glob("*/*")] if NAMES.fullmatch(path.name)]
    found = [path.read_text(encoding="utf-8", errors="replace") for path in sorted(files) if path.is_file() and path.suffix not in CODE]
    if found:
        return found
    # Some crates have the whole licence at the top of their source.
    source = folder / "src/lib.rs"
    head = re.match(r"(//(?![/!]).*\n)+", source.read_text(encoding="utf-8")) if source.exists() else None
    if head and "opyright" in head[0]:
        return [re.sub(r"(?m)^// ?", "", head[0])]
    readme = next((path for path in folder.glob("*") if path.name.lower() == "readme.md"), None)
    part = readme and re.search(r"(?im)^#+ *licen[sc]e\b[^#]*", readme.read_text(encoding="utf-8", errors="replace"))
    said = f"\n\n{part[0].strip()}" if part else ""
    holder = authors or f"the authors of {name}"
    return [f"{name}: {licence}. Copyright (c) {holder}. It has no licence file. The text of this licence is elsewhere in this file.{said}"]


def main() -> None:
    libraries = sorted(crates() + scripts())
    if len(libraries) < 100:
        sys.exit("the libraries were not found")
    print("Horahora\nCopyright (c) The Horahora authors\n")
    print((ROOT / "LICENSE").read_text(encoding="utf-8"))
    print("The program contains these libraries. Their licence texts follow.\n")
    # Equal texts are printed once. Line breaks do not matter.
    users: dict[str, tuple[str, list[str]]] = {}
    for name, licence, authors, folder in libraries:
        print(f"  {name}: {licence}")
        for text in texts(name, licence, authors, folder):
            users.setdefault(" ".join(text.split()), (text, []))[1].append(name)
    for text, names in users.values():
        print(f"\n{'-' * 80}\n{', '.join(names)}\n\n{text.strip()}")


if __name__ == "__main__":
    main()
