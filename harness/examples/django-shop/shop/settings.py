"""The settings of Django."""

import os

SECRET_KEY = "only for this example"
ALLOWED_HOSTS = ["*"]
INSTALLED_APPS = ["shop"]
ROOT_URLCONF = "shop.views"
DATABASES = {
    "default": {
        "ENGINE": "django.db.backends.postgresql",
        "HOST": os.environ["DATABASE_HOST"],
        "NAME": "postgres",
        "USER": "shop",
        "CONN_MAX_AGE": None,
        # Without keep-alive, a query waits for two hours if the database loses its power.
        "OPTIONS": {"connect_timeout": 2, "keepalives_idle": 2, "tcp_user_timeout": 4000},
    }
}
LOGGING = {
    "version": 1,
    "handlers": {"console": {"class": "logging.StreamHandler"}},
    "root": {"handlers": ["console"]},
}
QUEUE_URL = os.environ["QUEUE_URL"]
PAYMENTS_URL = os.environ["PAYMENTS_URL"]
