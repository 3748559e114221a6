from lab.booted.configurations import CONFIGURATIONS

# So many seeds share their machines, because some faults show only on a cluster that has a past.
BLOCK = 5


def pytest_addoption(parser):
    group = parser.getgroup("lab")
    group.addoption("--configuration", default="http-tls", metavar="NAME", help="%(choices)s (default: %(default)s)",
                    choices=[name for name, each in CONFIGURATIONS.items() if not each.history and not each.fences])
    group.addoption("--splice", choices=("on", "off"), default="on", help="off: with BUOY_SPLICE=off")
    group.addoption("--seed", type=int, default=1, help="of the first round (default: 1)")
    group.addoption("--seeds", type=int, default=10, help="how many (default: 10)")
    group.addoption("--scenario", help="these steps for each seed, such as 'standby A 5; wait 1; powercut B 2'")


def pytest_generate_tests(metafunc):
    if "seeds" in metafunc.fixturenames:
        option = metafunc.config.option
        seeds = range(option.seed, option.seed + option.seeds)
        metafunc.parametrize("seeds", [seeds[i:i + BLOCK] for i in range(0, len(seeds), BLOCK)],
                             ids=lambda block: f"{block[0]}-{block[-1]}")
