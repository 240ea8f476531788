"""What the shop stores."""

from django.db import models


class Order(models.Model):
    number = models.BigIntegerField(primary_key=True)
    customer = models.TextField(db_index=True)
    paid = models.BooleanField(default=False)
