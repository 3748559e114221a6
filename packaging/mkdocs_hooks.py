"""Gives the MkDocs site the repository's layout, so that the same pages and links work in both."""
import re
import shutil
from pathlib import Path

from mkdocs.structure.files import File, Files


def on_files(files, config):
    root = Path(config["config_file_path"]).parent
    paths = [*root.glob("*.md"), root / "bench/README.md", root / "tests/README.md",
             *root.glob("src/*/*/LIFECYCLE.md"), *root.glob("docs/**/*.*"), *root.glob("examples/*/*.cfg")]
    theme = [file for file in files if not Path(file.abs_src_path).is_relative_to(config["docs_dir"])]
    return Files(theme + [File(str(path.relative_to(root)), str(root), config["site_dir"], config["use_directory_urls"])
                          for path in sorted(paths)])


def on_page_markdown(markdown, **_):
    """Unlike CommonMark, Python-Markdown needs an empty line between a paragraph or heading and a list or table."""
    return re.sub(r"(?m)^((?![-|\s]|\d+\. ).+\n)(?=- |1\. |\| )", r"\1\n", markdown)


def on_post_build(config):
    """Debian 12's theme has jQuery under another name than its pages ask for. Without it a phone gets no menu."""
    site = Path(config["site_dir"])
    for name in re.findall(r'src="(js/jquery-[^"]+)"', (site / "index.html").read_text(encoding="utf-8")):
        if not (site / name).exists() and (shipped := next(site.glob("js/jquery-*.js"), None)):
            shutil.copyfile(shipped, site / name)
