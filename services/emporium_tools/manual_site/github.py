"""A Python-Markdown extension that renders headings and tables as GitHub does."""

import html
import re
from collections import Counter
from xml.etree.ElementTree import Element

from markdown import Extension, Markdown
from markdown.extensions.toc import render_inner_html, strip_tags
from markdown.treeprocessors import Treeprocessor


class _Processor(Treeprocessor):
    def run(self, root: Element) -> None:
        seen: Counter[str] = Counter()
        for element in root.iter():
            if re.fullmatch(r"h\d", element.tag):
                title = html.unescape(strip_tags(render_inner_html(element, self.md)))
                slug = re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-")
                element.set("id", f"{slug}-{seen[slug]}" if seen[slug] else slug)
                seen[slug] += 1
        for code in root.iterfind(".//table//code"):
            code.text = (code.text or "").replace(r"\|", "|")


class GitHub(Extension):
    """Repeated headings get the suffixes -1, -2 and so on, and code in tables can escape `|`."""

    def extendMarkdown(self, md: Markdown) -> None:  # noqa: N802
        """Run just before the table of contents, which keeps existing anchors."""
        md.treeprocessors.register(_Processor(md), "github", 6)
