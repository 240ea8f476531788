"""Notes behind the login and the CSRF check of Django.

The CSRF cookie changes at every third write, and a session ends at every tenth.
"""

import itertools
import os
from wsgiref.simple_server import make_server

from django.conf import settings
from django.core.management import call_command
from django.core.wsgi import get_wsgi_application
from django.http import HttpResponse
from django.middleware.csrf import rotate_token
from django.urls import path

PAGE = """<!-- <input name="csrfmiddlewaretoken" value="old"> -->
<script>'<input name="csrfmiddlewaretoken" value="">'</script>
<form method="post">{% csrf_token %}</form>"""
LOADER = ("django.template.loaders.locmem.Loader", {"registration/login.html": PAGE})
settings.configure(
    SECRET_KEY="for a test",
    ALLOWED_HOSTS=["*"],
    ROOT_URLCONF=__name__,
    INSTALLED_APPS=["django.contrib.auth", "django.contrib.contenttypes"],
    MIGRATION_MODULES={"auth": None, "contenttypes": None},
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}},
    PASSWORD_HASHERS=["django.contrib.auth.hashers.MD5PasswordHasher"],
    SESSION_ENGINE="django.contrib.sessions.backends.cache",
    CSRF_COOKIE_SECURE="SECURE" in os.environ,
    TEMPLATES=[
        {
            "BACKEND": "django.template.backends.django.DjangoTemplates",
            "OPTIONS": {"loaders": [LOADER]},
        }
    ],
    MIDDLEWARE=[
        "django.contrib.sessions.middleware.SessionMiddleware",
        "django.middleware.csrf.CsrfViewMiddleware",
        "django.contrib.auth.middleware.AuthenticationMiddleware",
    ],
)
application = get_wsgi_application()
notes: dict[str, bytes] = {}
writes = itertools.count(1)


def note(request, key):
    print("visit of", request.session.session_key, flush=True)
    if request.method == "PUT":
        notes[key], count = request.body, next(writes)
        if count % 3 == 0:
            rotate_token(request)
        if count % 10 == 0:
            request.session.flush()
    return HttpResponse(notes.get(key, b""), status=200 if key in notes else 404)


def prepare():
    from django.contrib.auth import decorators, models, views

    call_command("migrate", run_syncdb=True, verbosity=0)
    models.User.objects.create_user("ada", password="open & sesame")
    return [
        path("accounts/login/", views.LoginView.as_view()),
        path("notes/<key>", decorators.login_required(note)),
    ]


urlpatterns = prepare()
make_server("", 8000, application).serve_forever()
