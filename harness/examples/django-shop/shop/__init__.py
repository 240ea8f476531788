"""A shop with three bugs. docs/start/application.md finds and mends them."""
