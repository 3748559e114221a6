"""Runs the test programs side by side, and the native build beside those that do not need it."""
from concurrent.futures import FIRST_COMPLETED, wait


def run(pool, places, jobs, run_job, build=None):
    """The results of all jobs. They start in their order, but those that need the program wait for its build."""
    waiting, results = list(jobs), []
    blocked = [job for job in jobs if build and job.project.needs_native()]
    building = build and pool.submit(build)
    running = {building} if building else set()
    while waiting or running:
        ready = [job for job in waiting if building not in running or job not in blocked]
        # All else waits for the build, so it gets a second place, where that leaves one for the tests.
        reserved = int(building in running and places > 2)
        for job in ready[:places - reserved - len(running)]:
            waiting.remove(job)
            running.add(pool.submit(run_job, job))
        # A signal that arrives just before an endless wait would be handled only after it.
        ended, running = wait(running, timeout=0.5, return_when=FIRST_COMPLETED)
        for future in ended:
            results += future.result() or []
    return results
