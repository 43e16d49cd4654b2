"""An in-memory fake of the Stripe endpoints that the shop uses, with a payment page.

Unlike Stripe, it sends each webhook at once and only once; `POST /resend` stands in for retries.
It notices that a session has timed out only when the page is opened. Run it as one process.
"""

import hmac
import json
import os
import secrets
import threading
import time
from concurrent.futures import ThreadPoolExecutor, wait
from typing import Any, NoReturn

import urllib3
from flask import Flask, Response, abort, g, make_response, redirect, request
from flask.typing import ResponseReturnValue
from werkzeug.exceptions import HTTPException

STRIPE_KEY = os.environ["STRIPE_KEY"]
WEBHOOK_SECRET = os.environ["WEBHOOK_SECRET"].encode()
WEBHOOK_URL = os.environ["SHOP_URL"].rstrip("/") + "/webhook"
RATE_LIMIT = int(os.environ.get("STRIPE_RATE_LIMIT", "-1"))  # requests per second; -1 is unlimited
MIN_SESSION_S, MAX_SESSION_S = 30 * 60, 24 * 3600
PAGE = """<!doctype html><html lang="en"><title>Fake checkout</title>
<meta name="viewport" content="width=device-width, initial-scale=1">
<style>main { max-width: 32rem; margin: auto; padding: 0.5rem; font-family: system-ui, sans-serif }
h1 { font-size: 1.4rem } button { width: 100%; margin-bottom: 1rem; padding: 1em; font: inherit }
</style><main><p>This is a fake payment page. It charges nothing.</p>
<h1>Order {{ metadata.emporium_order }}: {{ status }}, {{ payment_status }}</h1>
<p>{{ names | join(", ") }}</p>
<p>Amount in the smallest unit of {{ currency | upper }}: {{ amount_total }}</p>
<form method="post">{% for action in actions %}
<button name="action" value="{{ action }}">{{ action | replace("_", " ") }}</button>
{% endfor %}</form>
{% if cancel_url %}<a href="{{ cancel_url }}">Back to the shop</a>{% endif %}</main></html>"""
# The page's actions: the status that each requires, and the event and payment status after it.
ACTIONS = {
    "pay_by_card": ("open", "completed", "paid"),
    "pay_by_debit": ("open", "completed", "unpaid"),
    "debit_succeeds": ("processing", "async_payment_succeeded", "paid"),
    "debit_fails": ("processing", "async_payment_failed", "unpaid"),
}

Json = dict[str, Any]
sessions: dict[str, Json] = {}
refunds: list[Json] = []
events: list[Json] = []
processing: set[str] = set()  # ids of sessions with an undecided debit
saved: dict[str, tuple[object, bytes, int]] = {}  # idempotency key: request, response, status
admitted: list[float] = []  # times of the last second's requests
lock = threading.Lock()
senders = ThreadPoolExecutor(48)
# The retry replaces a connection that the backend has just closed.
http = urllib3.PoolManager(maxsize=48, timeout=60, retries=urllib3.Retry(1, allowed_methods=None))
app = Flask(__name__)
template = app.jinja_env.from_string(PAGE)


def fail(message: str, status: int = 400, kind: str = "invalid_request_error") -> NoReturn:
    """Respond with an error in Stripe's format."""
    abort(make_response({"error": {"type": kind, "message": message}}, status))


def new(prefix: str, kind: str, **fields: Any) -> Json:
    """An API object with a random id."""
    identity = {"id": f"{prefix}_{secrets.token_hex(12)}", "object": kind}
    return identity | {"created": int(time.time())} | fields


def is_throttled() -> bool:
    """Count a request, unless it exceeds the rate limit."""
    now = time.monotonic()
    admitted[:] = [each for each in admitted if each > now - 1]
    if 0 <= RATE_LIMIT <= len(admitted):
        return True
    admitted.append(now)
    return False


def dispatch() -> ResponseReturnValue:
    """Run a route. Those of the API get authentication, the rate limit and idempotency keys."""
    if not request.path.startswith("/v1/"):
        return Flask.dispatch_request(app)
    if request.headers.get("Authorization") != f"Bearer {STRIPE_KEY}":
        fail("Invalid API key.", 401)
    key, sent = request.headers.get("Idempotency-Key"), (request.path, request.form.to_dict())
    with lock:
        if is_throttled():  # as at Stripe, a 429 is not saved under the idempotency key
            fail("Too many requests.", 429)
        if request.method != "POST" or not key:
            return make_response(Flask.dispatch_request(app))
        headers = {"Idempotent-Replayed": "true"} if key in saved else {}
        if key not in saved:
            try:
                response = make_response(Flask.dispatch_request(app))
            except HTTPException as error:
                response = error.get_response()
            saved[key] = sent, response.data, response.status_code
        if saved[key][0] != sent:
            fail("The key was used with other parameters.", kind="idempotency_error")
        return Response(*saved[key][1:], headers, "application/json")


app.dispatch_request = dispatch


def page_of(objects: list[Json], field: str) -> Json:
    """A page of a list, newest first, filtered by the query's `field` and `created`."""
    wanted, found = request.args.get(field), objects[::-1]
    first = request.args.get("created[gte]", 0, int)
    last = request.args.get("created[lte]", time.time(), int)
    if after := request.args.get("starting_after"):
        found = found[[each["id"] for each in found].index(after) + 1 :]
    found = [x for x in found if wanted in (None, x[field]) and first <= x["created"] <= last]
    limit = request.args.get("limit", 10, int)
    more = len(found) > limit
    return {"object": "list", "url": request.path, "data": found[:limit], "has_more": more}


@app.post("/v1/checkout/sessions")
def create_session() -> Json:
    """Create a session in payment mode."""
    form, now = request.form, int(time.time())
    expires_at = form.get("expires_at", now + MAX_SESSION_S, int)
    if not MIN_SESSION_S <= expires_at - now <= MAX_SESSION_S:
        fail("expires_at must be 30 minutes to 24 hours from now.")
    if form.get("managed_payments[enabled]") != "false":  # some accounts enable it by default
        fail("Managed Payments requires a tax code for each product.")
    lines = [name.removesuffix("[quantity]") for name in form if name.endswith("[quantity]")]
    total = sum(
        int(form[f"{line}[quantity]"]) * int(form[f"{line}[price_data][unit_amount]"])
        for line in lines
    )
    session = new("cs_test", "checkout.session", status="open", payment_status="unpaid")
    sessions[session["id"]] = session
    session |= {name: form.get(name) for name in ("mode", "client_reference_id", "success_url")}
    session |= {
        "allowed_payment_method_types": [form[n] for n in form if n.startswith("allowed_payment")],
        "amount_total": total,
        "cancel_url": form.get("cancel_url"),
        "currency": form["line_items[0][price_data][currency]"],
        "expires_at": expires_at,
        "metadata": {name[9:-1]: form[name] for name in form if name.startswith("metadata[")},
        "names": [form[f"{line}[price_data][product_data][name]"] for line in lines],
        "payment_intent": None,
        "url": f"{request.host_url}pay/{session['id']}",
    }
    return session


@app.get("/v1/checkout/sessions")
def list_sessions() -> Json:
    """List the sessions."""
    return page_of(list(sessions.values()), "status")


@app.get("/v1/checkout/sessions/<session_id>")
def find(session_id: str) -> Json:
    """The session with this id, or a 404."""
    return sessions.get(session_id) or fail("No such session.", 404)


@app.post("/v1/checkout/sessions/<session_id>/expire")
def expire_session(session_id: str) -> Json:
    """Expire an open session."""
    if (session := find(session_id))["status"] != "open":
        fail("Only an open session can expire.")
    return change(session, "expired", status="expired")


@app.get("/v1/payment_intents/<intent>")
def find_intent(intent: str) -> Json:
    """A payment's status. After a failed debit, it needs another payment method."""
    session = next((each for each in sessions.values() if each["payment_intent"] == intent), None)
    if not session:
        fail("No such payment intent.", 404)
    unpaid = "processing" if session["id"] in processing else "requires_payment_method"
    status = "succeeded" if session["payment_status"] == "paid" else unpaid
    return {"id": intent, "object": "payment_intent", "status": status}


@app.post("/v1/refunds")
def create_refund() -> Json:
    """Refund an amount, or whatever is left of the payment."""
    intent = request.form["payment_intent"]
    paid = [each for each in sessions.values() if each["payment_status"] == "paid"]
    left = sum(each["amount_total"] for each in paid if each["payment_intent"] == intent)
    left -= sum(each["amount"] for each in refunds if each["payment_intent"] == intent)
    amount = request.form.get("amount", left, int)
    if not 0 < amount <= left:
        fail(f"Cannot refund {amount}: the payment has {left} left.")
    refunds.append(new("re", "refund", amount=amount, payment_intent=intent, status="succeeded"))
    emit("refund.created", refunds[-1])
    return refunds[-1]


@app.get("/v1/refunds")
def list_refunds() -> Json:
    """List the refunds."""
    return page_of(refunds, "payment_intent")


@app.route("/pay/<session_id>", methods=["GET", "POST"])
def pay(session_id: str) -> ResponseReturnValue:
    """Show the payment page, or perform one of its actions."""
    with lock:
        session = find(session_id)
        if session["status"] == "open" and time.time() >= session["expires_at"]:
            change(session, "expired", status="expired")
        status = "processing" if session_id in processing else session["status"]
        actions = [name for name, (required, *_) in ACTIONS.items() if required == status]
        if session["allowed_payment_method_types"] == ["card"] or not session["amount_total"]:
            actions = [name for name in actions if "debit" not in name]
        if request.method != "POST":
            return template.render(actions=actions, **session)
        if (action := request.form["action"]) not in actions:
            return template.render(actions=actions, **session), 400
        _, event, payment_status = ACTIONS[action]
        (processing.add if action == "pay_by_debit" else processing.discard)(session_id)
        if session["amount_total"]:
            session["payment_intent"] = session["payment_intent"] or f"pi_{secrets.token_hex(12)}"
        else:
            payment_status = "no_payment_required"
        change(session, event, status="complete", payment_status=payment_status)
    return redirect(session["success_url"].replace("{CHECKOUT_SESSION_ID}", session_id), 303)


@app.post("/resend")
def resend() -> list[int]:
    """Send all events again, newest first. Returns the backend's status codes."""
    return [deliver(event) for event in events[::-1]]


def change(session: Json, event: str, **fields: str) -> Json:
    """Close a session's page, update the session and emit its event."""
    session.update(fields, url=None)
    emit(f"checkout.session.{event}", session)
    return session


def emit(kind: str, subject: Json) -> None:
    """Record an event with a snapshot of its subject."""
    events.append(new("evt", "event", type=kind, data={"object": dict(subject)}))
    g.event = events[-1]


@app.after_request
def send_webhook(response: Response) -> Response:
    """Deliver the request's event. Like Stripe's payment page, wait up to 10 seconds for that."""
    if "event" in g:
        wait([senders.submit(deliver, g.event)], timeout=10)
    return response


def deliver(event: Json) -> int:
    """Sign and send an event. Returns the status code, or 0 without a response."""
    body, now = json.dumps(event), int(time.time())
    signature = hmac.new(WEBHOOK_SECRET, f"{now}.{body}".encode(), "sha256").hexdigest()
    headers = {"Content-Type": "application/json", "Stripe-Signature": f"t={now},v1={signature}"}
    try:
        return http.request("POST", WEBHOOK_URL, body=body, headers=headers).status
    except urllib3.exceptions.HTTPError:
        return 0
