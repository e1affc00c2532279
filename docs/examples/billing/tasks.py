"""A Celery application that charges an order and mails its receipt. ``run.py`` starts it.

The payment provider and the mail server are stand-ins that keep their state in Redis.
"""

import os
import uuid

from celery import Celery
from celery.utils.log import get_task_logger
from redis import Redis

REDIS_URL = os.environ["CELERY_BROKER_URL"]
REPAIRED = os.environ.get("BILLING_REPAIRED") == "yes"

app = Celery("billing", broker=REDIS_URL)
log = get_task_logger(__name__)
store = Redis.from_url(REDIS_URL)


@app.task(autoretry_for=(ConnectionError,), default_retry_delay=0.2)
def bill(order: str) -> None:
    if REPAIRED:
        charge(order, idempotency_key=order)
    else:
        charge(order, idempotency_key=str(uuid.uuid4()))
    mail_receipt(order)


def charge(order: str, idempotency_key: str) -> None:
    """Charges the customer's card, unless the provider has seen this key before."""
    if store.sadd("payments", idempotency_key):
        log.info("charged %s", order)
    else:
        log.info("%s is already paid", order)


def mail_receipt(order: str) -> None:
    """Mails a receipt. The first attempt for one order always fails."""
    if order == "ord-1007" and store.incr("attempts") == 1:
        log.warning("mail server hung up on %s", order)
        raise ConnectionError("no reply")
    store.rpush("receipts", order)
    log.info("mailed %s", order)
