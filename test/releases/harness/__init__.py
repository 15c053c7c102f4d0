"""What the checks of all releases share. It needs only Python's standard library and Linux."""
