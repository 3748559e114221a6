"""A certificate authority that issues certificates with any dates."""
import functools
import time
from pathlib import Path

from ..system import WORK, sh

DOMAIN, DAY = "shop.test", 86400
NEW_KEY = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
SETTINGS = """[ca]
default_ca = lab
[lab]
certificate = root.pem
private_key = root.key
database = issued
new_certs_dir = .
rand_serial = yes
unique_subject = no
default_md = sha256
copy_extensions = copy
policy = names
[names]
commonName = supplied
"""


@functools.cache
def root() -> Path:
    """The certificate that clients trust."""
    (directory := WORK / "authority").mkdir()
    (directory / "settings").write_text(SETTINGS)
    sh(f"""cd {directory}; touch issued
        openssl req -x509 {NEW_KEY} -subj /CN=lab -addext keyUsage=keyCertSign -keyout root.key -out root.pem""")
    return directory / "root.pem"


def issue(age: float = DAY, left: float = 89 * DAY, name: str = DOMAIN, purpose: str = "") -> str:
    """A certificate and its key, in PEM. The times are in seconds."""
    start, end = (time.strftime("%y%m%d%H%M%SZ", time.gmtime(time.time() + offset)) for offset in (-age, left))
    usage = f"-addext extendedKeyUsage={purpose}" if purpose else ""
    return sh(f"""cd {root().parent}
        openssl req {NEW_KEY} -subj /CN={name} -addext subjectAltName=DNS:{name} {usage} -keyout key -out request
        openssl ca -batch -notext -config settings -in request -startdate {start} -enddate {end}; cat key""")
