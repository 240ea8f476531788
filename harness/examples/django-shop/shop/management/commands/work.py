"""`django-admin work`: charges the orders of the queue, one after the other."""

import logging
import time
from collections.abc import Callable
from typing import TypeVar

import requests
from django import db
from django.conf import settings
from django.core.management import BaseCommand
from redis import RedisError

from shop import queue
from shop.models import Order

Result = TypeVar("Result")
payments = requests.Session()


def charge(task: queue.Task) -> None:
    order = Order.objects.get(number=task.order)
    if order.paid:
        return
    payments.post(
        f"{settings.PAYMENTS_URL}/charges",
        json={"order": order.number, "customer": order.customer},
        timeout=2,
    ).raise_for_status()
    order.paid = True
    order.save()


def retry(step: Callable[..., Result], *arguments: object) -> Result:
    """Repeats a step while the database, the queue or the provider fails."""
    while True:
        try:
            return step(*arguments)
        except (db.Error, RedisError, requests.RequestException) as error:
            logging.warning("%s is repeated: %s", step.__name__, error)
            db.connection.close()
            time.sleep(0.2)


class Command(BaseCommand):
    def handle(self, **options: object) -> None:
        while True:
            task = retry(queue.first)
            retry(queue.acknowledge, task)
            try:
                retry(charge, task)
            except Exception:
                logging.exception("a task has failed")
