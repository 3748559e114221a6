using System.Runtime.InteropServices;
using System.Security.Cryptography;
using System.Text;
using Buoy.Linux.Crypto;
using static Buoy.Linux.Crypto.OpenSslCertificates;
using static Buoy.Linux.Crypto.OpenSslOcsp;

namespace Buoy.Tls;

/// <summary>
/// CA certificates and revocation lists, parsed once for all contexts that name the same files. It never changes.
/// </summary>
public sealed unsafe class TrustStore : SafeHandle
{
    /// <summary>X509_V_FLAG_CRL_CHECK and X509_V_FLAG_CRL_CHECK_ALL.</summary>
    private const uint CheckRevocations = 4 | 8;

    /// <summary>Roughly how many bytes of memory OpenSSL uses for each byte of PEM.</summary>
    private const int Growth = 6;

    private readonly List<nint> _names = [];
    private readonly long _size = 1;

    /// <param name="authorities">The texts of <c>ca-file</c>, or null if no such file is named.</param>
    /// <param name="untold">The texts of <c>ca-verify-file</c>, whose names are not sent to clients.</param>
    /// <param name="revocations">The texts of <c>crl-file</c>.</param>
    public TrustStore(
        IReadOnlyList<byte[]>? authorities, IReadOnlyList<byte[]>? untold = null,
        IReadOnlyList<byte[]>? revocations = null)
        : base(0, ownsHandle: true)
    {
        SetHandle(X509_STORE_new());
        int? namedCount = authorities?.Sum(t => AddCertificates(t, isNamed: true));
        int? unnamedCount = untold?.Sum(t => AddCertificates(t, isNamed: false));
        int? listCount = revocations?.Sum(AddLists);
        if (namedCount == 0 || unnamedCount == 0)
        {
            Problem = ServerProblem.Authorities;
        }
        else
        {
            Problem = listCount == 0 ? ServerProblem.Revocations : ServerProblem.None;
        }

        if (revocations is not null)
        {
            // A root's CRL is often in the same file as its certificate.
            _ = (authorities ?? []).Concat(untold ?? []).Sum(AddLists);
            _ = OpenSsl.X509_STORE_set_flags(handle, CheckRevocations);
        }

        var digests = new StringBuilder();
        foreach (var texts in new[] { authorities, untold, revocations }.OfType<IReadOnlyList<byte[]>>())
        {
            digests.AppendJoin(' ', texts.Select(static t => Convert.ToHexString(SHA256.HashData(t)))).Append('\n');
            _size += texts.Sum(static t => (long)t.Length) * Growth;
        }

        Digests = digests.ToString();

        // Requests trigger no garbage collection, so nothing else would free the stores that runtime API commits have
        // replaced.
        GC.AddMemoryPressure(_size);
    }

    /// <inheritdoc/>
    public override bool IsInvalid => handle == 0;

    internal TrustPeriods Periods { get; } = new();

    /// <summary>Reports a CA file without a certificate, or a CRL file without a list.</summary>
    internal ServerProblem Problem { get; }

    /// <summary>Whether OpenSSL stopped parsing before the end of a text.</summary>
    internal bool IsCut { get; private set; }

    /// <summary>The SHA-256 digests of the texts, which identify the store's content.</summary>
    internal string Digests { get; }

    /// <summary>Does a text hold a certificate or a list, and none that is cut off or damaged?</summary>
    public static bool IsWhole(byte[] pem) =>
        Each(pem, OpenSsl.PEM_read_bio_X509_AUX, OpenSsl.X509_free, out bool hasBadCertificate)
        + Each(pem, OpenSsl.PEM_read_bio_X509_CRL, OpenSsl.X509_CRL_free, out bool hasBadList) > 0
        && !hasBadCertificate && !hasBadList;

    /// <summary>Installs the store in a context, which takes its own reference.</summary>
    internal void UseIn(nint context, bool sendsNames)
    {
        OpenSsl.SSL_CTX_set1_cert_store(context, handle);
        if (sendsNames)
        {
            nint names = OPENSSL_sk_new_null();
            _names.ForEach(name => _ = OPENSSL_sk_push(names, X509_NAME_dup(name)));
            OpenSslRecords.SSL_CTX_set_client_CA_list(context, names);
        }

        GC.KeepAlive(this);
    }

    /// <inheritdoc/>
    protected override bool ReleaseHandle()
    {
        _names.ForEach(X509_NAME_free);
        X509_STORE_free(handle);
        GC.RemoveMemoryPressure(_size);
        return true;
    }

    private int AddCertificates(byte[] pem, bool isNamed) => Add(pem, OpenSsl.PEM_read_bio_X509_AUX, one =>
    {
        _ = OpenSsl.X509_STORE_add_cert(handle, one);
        Periods.AddAuthority(one);
        if (isNamed)
        {
            _names.Add(X509_NAME_dup(X509_get_subject_name(one)));
        }

        OpenSsl.X509_free(one);
    });

    private int AddLists(byte[] pem) => Add(pem, OpenSsl.PEM_read_bio_X509_CRL, one =>
    {
        _ = OpenSsl.X509_STORE_add_crl(handle, one);
        Periods.AddList(one);
        OpenSsl.X509_CRL_free(one);
    });

    private int Add(byte[] pem, Func<nint, nint, nint, nint, nint> read, Action<nint> take)
    {
        int count = Each(pem, read, take, out bool isDamaged);
        IsCut |= isDamaged;
        return count;
    }

    private static int Each(byte[] pem, Func<nint, nint, nint, nint, nint> read, Action<nint> take, out bool isDamaged)
    {
        // PEM_R_NO_START_LINE is the normal error at the end of the text.
        const ulong ReasonBits = 0xfff, NoMore = 108;
        int count = 0;
        OpenSsl.ERR_clear_error();
        fixed (byte* p = pem)
        {
            nint bio = OpenSsl.BIO_new_mem_buf(p, pem.Length);
            for (nint one; bio != 0 && (one = read(bio, 0, 0, 0)) != 0; count++)
            {
                take(one);
            }

            _ = OpenSsl.BIO_free(bio);
        }

        isDamaged = (OpenSslRecords.ERR_peek_error() & ReasonBits) is not (0 or NoMore);
        OpenSsl.ERR_clear_error();
        return count;
    }
}
