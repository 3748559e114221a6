"""The loop in which the connections of h3client.py work."""
import selectors
import time

now = time.monotonic
SOCKETS = selectors.DefaultSelector()


def connections():
    return [key.data for key in SOCKETS.get_map().values()]


def turn(seconds=0.01):
    """Lets all connections work once."""
    for key, _ in SOCKETS.select(max(0, min([seconds, *(c.due - now() for c in connections())]))):
        key.data.receive()
    for connection in connections():
        if connection.due <= now():
            connection.transmit()


def wait(condition, seconds=30):
    end = now() + seconds
    for connection in connections():
        connection.transmit()
    while not (result := condition()):
        if now() > end:
            raise TimeoutError(f"not within {seconds} s")
        turn()
    return result


def finish(response_or_connection):
    wait(lambda: response_or_connection.end)
    return response_or_connection
