"""The page and its files as the frontend serves them; `tests/browser` runs them in a browser."""

from __future__ import annotations

import gzip
import posixpath
import re

import pytest

from tests.support.in_memory.frontend import Frontend, make_frontend


@pytest.mark.parametrize("view", ["cluster", "sale"])
def test_the_page_needs_nothing_from_elsewhere(shop: Frontend, view: str) -> None:
    """Every script and style is a file of this frontend; the policy allows nothing else."""
    answer = shop.client.get(f"/?view={view}")
    text = answer.get_data(as_text=True)
    assert answer.content_type == "text/html; charset=utf-8"
    assert not re.search(r"https?://|<style|<script>|<[^>]*\s(?:on\w+|style)=", text)
    policy = answer.headers["Content-Security-Policy"]
    assert "default-src 'none'; script-src 'self'; style-src 'self'" in policy
    assert "unsafe" not in policy
    files = re.findall(r'(?:src|href)="(page/[^"]+)"', text)
    kinds = {shop.client.get(file).content_type.partition(";")[0] for file in files}
    assert {"text/javascript", "text/css"} <= kinds
    scripts = {file for file in files if file.endswith(".js")}
    imported = {
        posixpath.normpath(f"{file}/../{name}")
        for file in scripts
        for name in re.findall(r'from "(.+)";', shop.client.get(file).text)
    }
    assert len(scripts - imported) == 1
    assert imported <= scripts  # the browser asks for all of them at once


@pytest.mark.parametrize(("edition", "view"), [("shop", "sale"), ("toys", "cluster")])
def test_the_first_page_depends_on_the_edition(edition: str, view: str) -> None:
    """An unknown view is an error."""
    client = make_frontend(edition=edition).client
    pages = {each: client.get(f"/?view={each}").data for each in ("sale", "cluster")}
    assert pages["sale"] != pages["cluster"]
    assert client.get("/").data == pages[view]
    assert client.get("/?view=other").json["field"] == "view"


def test_a_file_of_the_page_comes_once(shop: Frontend) -> None:
    """Its strong tag saves the second answer."""
    first = shop.client.get("/page/main.js")
    tag = first.headers["ETag"]
    again = shop.client.get("/page/main.js", headers={"If-None-Match": tag})
    assert (again.status_code, again.data) == (304, b"")
    assert not tag.startswith("W/")
    assert shop.client.get("/page/main.js", headers={"If-None-Match": '"x"'}).data == first.data


def test_a_file_is_compressed_only_for_a_client_that_accepts_gzip(shop: Frontend) -> None:
    """Each encoding has its own tag, so a cache never confuses them."""
    packed, plain = (
        shop.client.get("/page/style.css", headers={"Accept-Encoding": accepted})
        for accepted in ("gzip, br", "gzip;q=0")
    )
    assert packed.headers["Content-Encoding"] == "gzip"
    assert gzip.decompress(packed.data) == plain.data
    assert packed.headers["ETag"] != plain.headers["ETag"]
    assert plain.headers["Vary"] == "Accept-Encoding"


@pytest.mark.parametrize("file", ["", "none.js", "../app.py", "%2e%2e/app.py", "/etc/passwd"])
def test_only_files_of_the_page_are_served(shop: Frontend, file: str) -> None:
    """Others are unknown."""
    assert shop.client.get(f"/page/{file}").status_code == 404


@pytest.mark.parametrize("query", ["utm_source=mail", "fbclid", "a=%ff&", "a=1&" * 20])
def test_the_page_ignores_parameters_that_others_add_to_a_link(shop: Frontend, query: str) -> None:
    """The view still counts."""
    assert shop.client.get(f"/?{query}&view=sale").data == shop.client.get("/?view=sale").data
