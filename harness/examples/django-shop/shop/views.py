"""The API of the shop."""

import json

from django.db import transaction
from django.http import HttpRequest, JsonResponse
from django.urls import path

from shop import queue
from shop.models import Order


def place_order(request: HttpRequest) -> JsonResponse:
    """Stores an order, which the worker charges later. A client may repeat this request."""
    body = json.loads(request.body)
    with transaction.atomic():
        order, _ = Order.objects.get_or_create(number=body["order"], customer=body["customer"])
        queue.put(order.number)
    return JsonResponse({"order": order.number}, status=201)


def show_customer(request: HttpRequest, name: str) -> JsonResponse:
    orders = Order.objects.filter(customer=name, paid=True)
    return JsonResponse({"paid": list(orders.values_list("number", flat=True))})


urlpatterns = [path("orders", place_order), path("customers/<name>", show_customer)]
