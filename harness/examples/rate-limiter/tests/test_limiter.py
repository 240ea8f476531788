"""Ordinary integration tests, which know nothing about Wrack."""

import os
import uuid

import requests

BASE_URL = os.environ.get("BASE_URL", "http://localhost:8000")


def visit(user):
    return requests.post(f"{BASE_URL}/visits/{user}", timeout=2).status_code


def test_the_fourth_visit_is_refused():
    user = uuid.uuid4()
    assert [visit(user) for _ in range(4)] == [200, 200, 200, 429]


def test_users_have_separate_limits():
    assert [visit(uuid.uuid4()) for _ in range(4)] == [200, 200, 200, 200]
