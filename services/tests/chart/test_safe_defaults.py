"""Tokens leave the cluster in clear text, and backups stay in the namespace, only on request."""

import pytest

from tests.support.chart import of_kind, render

SHOP = "edition=shop"
BALANCER = "frontend.service.type=LoadBalancer"
INGRESS = "ingress.enabled=true,ingress.hosts={a.example,b.example}"
ARCHIVE = "backup.enabled=true,archive.url=s3://books/shop/"


@pytest.mark.parametrize(
    "values",
    [
        f"{SHOP},{BALANCER},tls.existingSecret=mine,frontend.service.httpsPort=443",
        f"{SHOP},private=false,ingress.enabled=true",
        f"private=true,{INGRESS},ingress.tls[0].hosts={{a.example}}",
        "order.needsToken=true,frontend.service.type=NodePort",
    ],
)
def test_a_store_with_tokens_is_not_published_over_plain_http(values):
    """An HTTPS port beside the plain port, or a certificate for another host, does not help."""
    with pytest.raises(ValueError, match=r"acknowledge\.plainHttp"):
        render(f"--set={values}")


@pytest.mark.parametrize(
    "values",
    [
        f"{SHOP},{BALANCER},tls.existingSecret=a,tls.plainHttp=false,frontend.service.httpsPort=443",
        f"{SHOP},{INGRESS},ingress.tls[0].hosts={{*.example}}",
        f"{SHOP},{BALANCER},{INGRESS},acknowledge.plainHttp=true",
    ],
)
def test_tls_or_an_acknowledgement_publishes_it(values):
    """A load balancer may have a certificate that the chart cannot see."""
    assert render(f"--set={values}")


def backup_pod(values):
    """The CronJob's pod, and the claims that the chart creates."""
    documents = render(f"--set={values}")
    (cronjob,) = of_kind(documents, "CronJob")
    pod = cronjob["spec"]["jobTemplate"]["spec"]["template"]["spec"]
    return pod, of_kind(documents, "PersistentVolumeClaim")


def test_backups_need_a_place_outside_the_namespace():
    """The chart's own claim is lost together with the store."""
    with pytest.raises(ValueError, match=r"acknowledge\.backupsInNamespace"):
        render("--set=backup.enabled=true")
    assert backup_pod(f"{ARCHIVE},acknowledge.backupsInNamespace=true")[1]


def test_backups_go_to_the_archive_with_its_access():
    """Its keys or its cloud role may be limited to its prefix."""
    pod, claims = backup_pod(f"{ARCHIVE},archive.existingSecret=keys,archive.endpoint=http://s3")
    (container,) = pod["containers"]
    assert not claims
    assert container["command"][-4:] == ["--bucket", "books", "--prefix", "shop/backups/"]
    assert container["envFrom"] == [{"secretRef": {"name": "keys"}}]
    assert {"name": "AWS_ENDPOINT_URL_S3", "value": "http://s3"} in container["env"]
    assert pod["serviceAccountName"] == "bookstore-emporium-backup"
    assert backup_pod(ARCHIVE)[0]["serviceAccountName"] == "bookstore-emporium-archive"
