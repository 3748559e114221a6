"""Runs the test programs side by side, and the native build beside those that do not need it."""
from concurrent.futures import FIRST_COMPLETED, wait


def run(pool, places, jobs, run_job, build=None):
    """The results of all jobs. They start in their order, but those that need the program wait for its build."""
    waiting, results = list(jobs), []
    building = build and pool.submit(build)
    running = {building} if building else set()
    while waiting or running:
        ready = [job for job in waiting if building not in running or not job.project.needs_native()]
        # All else waits for the build, so it gets a second place, where that leaves one for the tests.
        reserved = int(building in running and places > 2)
        for job in ready[:places - reserved - len(running)]:
            waiting.remove(job)
            running.add(pool.submit(run_job, job))
        ended, running = wait(running, return_when=FIRST_COMPLETED)
        for future in ended:
            results += future.result() or []
    return results
