"""A pytest plugin that runs Locklab adapters as tests."""
