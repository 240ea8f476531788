"""A shop with three bugs. docs/test-an-application.md finds and mends them."""
