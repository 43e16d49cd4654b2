"""Addresses of a store, and whether the environment's proxy and .netrc apply to them."""

import argparse
import ipaddress
import os
import socket
from typing import Any, Final
from urllib.parse import urlsplit

import requests

from emporium.client._transports import tls
from emporium.client.http_session import new_session

LOCAL_DOMAINS: Final = (".localhost", ".svc", ".cluster.local")


def base_url(address: str, ca_file: str | None = None) -> str:
    """The URL of a frontend given as HOST:PORT or as a URL, without a trailing slash. With a CA
    file, it is always HTTPS. Raises ValueError."""
    ca_file = tls.chosen(ca_file)
    scheme = "https" if ca_file else "http"
    url = address.strip() if "://" in address else f"{scheme}://{address.strip()}"
    try:
        parts = urlsplit(url)
        valid = parts.scheme in {"http", "https"} and parts.hostname and parts.port != 0
    except ValueError:
        valid = False
    if not valid or set(url) & set("?# \t\r\n"):
        raise ValueError(
            f"{address!r} is not a frontend address: use HOST:PORT, [IPV6]:PORT or an http(s) URL"
        )
    if ca_file and parts.scheme != "https":
        raise ValueError(
            f"{address!r} is not encrypted, but the CA file {ca_file} is set: use https:// and the"
            " HTTPS port, or no CA file"
        )
    return url.rstrip("/")


def is_local(url: str) -> bool:
    """Whether the URL names this machine or a Kubernetes service. Names are not resolved: behind a
    proxy, DNS often does not know them."""
    host = (urlsplit(url).hostname or "").rstrip(".")
    try:
        address = ipaddress.ip_address(host)
    except ValueError:
        return (
            host in {"localhost", socket.gethostname().lower()}
            or host.endswith(LOCAL_DOMAINS)
            # Inside a pod, also accept a cluster domain other than cluster.local.
            or (".svc." in host and "KUBERNETES_SERVICE_HOST" in os.environ)
        )
    address = getattr(address, "ipv4_mapped", None) or address
    return address.is_loopback or address.is_unspecified


def _without_netrc(request: requests.PreparedRequest) -> requests.PreparedRequest:
    """An `auth` hook that only applies a login from the URL. Passing any hook stops `requests` from
    reading .netrc."""
    request.prepare_auth(None)
    return request


def direct_request(
    method: str, url: str, *, timeout: float, ca_file: str | None = None, **more: Any
) -> requests.Response:
    """Send a request that ignores proxy variables and .netrc. Use it for an address of the store
    itself or of its Kubernetes cluster."""
    # Unlike `trust_env = False`, these options keep the CA bundle variables. Redirects are left to
    # the caller, because `requests` would read .netrc again for them.
    proxies = {"http": "", "https": "", "all": ""}
    options = {"allow_redirects": False, "proxies": proxies, "auth": _without_netrc, **more}
    if not (ca_file := tls.chosen(ca_file)):
        return requests.request(method, url, timeout=timeout, **options)
    with new_session(ca_file) as session:
        return session.request(method, url, timeout=timeout, **options)


def frontends(text: str) -> list[str]:
    """An argparse type for comma-separated frontend addresses, each `HOST:PORT` or a URL."""
    try:
        return [base_url(each) for each in text.split(",")]
    except ValueError as error:
        raise argparse.ArgumentTypeError(str(error)) from None
