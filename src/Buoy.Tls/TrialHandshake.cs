using System.Runtime.InteropServices;
using Buoy.Linux.Crypto;
using static Buoy.Linux.Crypto.OpenSslCertificates;
using static Buoy.Linux.Crypto.OpenSslRecords;

namespace Buoy.Tls;

/// <summary>What a client that verifies has made of a certificate.</summary>
/// <param name="Refusal">Why it fails whichever authorities the client trusts, or null.</param>
/// <param name="UnknownIssuer">The issuer at which the chain ends, or null if this machine trusts the chain.</param>
public sealed record HandshakeVerdict(string? Refusal, string? UnknownIssuer);

/// <summary>
/// Judges certificates by a handshake in memory. The client is OpenSSL with this machine's settings and authorities, as
/// in curl. It asks for no name, and leaves the certificate's and its issuer's dates to the caller.
/// </summary>
public sealed unsafe class TrialHandshake : IDisposable
{
    private const int VerifyPeer = 1, MaxFlights = 8;

    /// <summary>OpenSSL's X509_V_ERR codes.</summary>
    private const int NoIssuer = 2, NotYetValid = 9, Expired = 10, SelfSigned = 18, UnknownRoot = 19,
        NoLocalIssuer = 20, NoLeafIssuer = 21;

    [ThreadStatic]
    private static List<Fault>? _faults;

    private readonly nint _client = OpenSsl.SSL_CTX_new(OpenSsl.TLS_client_method());
    private readonly bool _hasAuthorities;

    /// <param name="hasAuthorities">
    /// False reads none from this machine, as a chroot requires. Only the certificate and its issuer are judged then,
    /// because clients may have a root of their own in the place of anything further up.
    /// </param>
    /// <param name="securityLevel">That of the client, or null for this machine's.</param>
    public TrialHandshake(bool hasAuthorities = true, int? securityLevel = null)
    {
        if (securityLevel is { } level)
        {
            SSL_CTX_set_security_level(_client, level);
        }

        _hasAuthorities = hasAuthorities;
        if (hasAuthorities)
        {
            _ = SSL_CTX_set_default_verify_paths(_client);
        }

        OpenSsl.SSL_CTX_set_verify(_client, VerifyPeer, (nint)(delegate* unmanaged<int, nint, int>)&OnVerify);
    }

    public HandshakeVerdict Judge(TlsCertificate certificate)
    {
        List<Fault> faults = [];
        _faults = faults;
        string? failure = Shake(certificate);
        _faults = null;
        var end = faults.Find(static f => f.Code is NoIssuer or SelfSigned or UnknownRoot or NoLocalIssuer);
        string? issuer = end is null ? null : CertificateInfo.OnOneLine(end.Of.Issuer);
        var judged = _hasAuthorities ? faults : faults.FindAll(static f => f.Depth <= 1);
        if (judged.Find(IsRefusal) is { } fault)
        {
            string words = Marshal.PtrToStringUTF8(X509_verify_cert_error_string(fault.Code))!;
            return new($"{words} ({CertificateInfo.OnOneLine(fault.Of.Subject)})", issuer);
        }

        if (failure is null && certificate.IsTooWeak)
        {
            failure = "its key or a signature is too weak for 'ssl-security-level'";
        }

        string? gap = _hasAuthorities ? Gap(certificate, end) : GapAtIssuer(certificate, end);
        return new(failure ?? gap, issuer);
    }

    public void Dispose() => OpenSsl.SSL_CTX_free(_client);

    /// <summary>Clients have their own copy of a root, so its dates in the file do not count.</summary>
    private static bool IsRefusal(Fault fault) => fault.Code switch
    {
        NoIssuer or SelfSigned or UnknownRoot or NoLocalIssuer or NoLeafIssuer => false,
        NotYetValid or Expired => fault.Depth > 1 && !fault.Of.IsSelfIssued,
        _ => true,
    };

    /// <summary>
    /// A chain may end at a private authority that only the clients know. It may not end before the file's own
    /// certificates do.
    /// </summary>
    private static string? Gap(TlsCertificate certificate, Fault? end)
    {
        if (end is not { Code: NoIssuer or NoLocalIssuer })
        {
            return null;
        }

        string issuer = CertificateInfo.OnOneLine(end.Of.Issuer);
        if (certificate.Chain.Any(c => c.Subject.SequenceEqual(end.Of.Issuer)))
        {
            return $"the file's {issuer} has the name of an issuer in its chain, but is another certificate";
        }

        bool endsEarly = end.Depth > 0 && certificate.Chain.Any(static c => c.IsSelfIssued);
        return endsEarly ? $"its chain lacks {issuer}" : null;
    }

    /// <summary>
    /// Clients may have a private root that has issued the certificate itself. A public root never does that.
    /// </summary>
    private static string? GapAtIssuer(TlsCertificate certificate, Fault? end)
    {
        if (end is not { Code: NoIssuer or NoLocalIssuer, Depth: 0 })
        {
            return null;
        }

        if (certificate.IssuerInChain is { IsSelfIssued: false })
        {
            return Gap(certificate, end);
        }

        return certificate.Facts.IsPublic ? $"its chain lacks {CertificateInfo.OnOneLine(end.Of.Issuer)}" : null;
    }

    /// <summary>Notes each fault and lets the handshake go on, so that an unknown root hides no other fault.</summary>
    [UnmanagedCallersOnly]
    private static int OnVerify(int isGood, nint verification)
    {
        try
        {
            if (isGood != 1)
            {
                nint current = X509_STORE_CTX_get_current_cert(verification);
                _faults!.Add(new(X509_STORE_CTX_get_error(verification), X509_STORE_CTX_get_error_depth(verification),
                    TlsCertificate.FactsOf(current != 0 ? current : X509_STORE_CTX_get0_cert(verification))!));
            }

            return 1;
        }
        catch (Exception e)
        {
            return CallbackFaults.Fail(e, result: 0);
        }
    }

    private static string LastError() =>
        Marshal.PtrToStringUTF8(ERR_reason_error_string(ERR_peek_error())) ?? "the handshake fails";

    /// <summary>Returns why the handshake has failed, or null.</summary>
    private string? Shake(TlsCertificate certificate)
    {
        nint context = OpenSsl.SSL_CTX_new(TLS_server_method());
        SSL_CTX_set_security_level(context, 0);
        _ = certificate.ShowIn(context);
        nint server = OpenSsl.SSL_new(context), client = OpenSsl.SSL_new(_client);
        try
        {
            nint up = OpenSsl.BIO_new(OpenSsl.BIO_s_mem()), down = OpenSsl.BIO_new(OpenSsl.BIO_s_mem());
            _ = BIO_up_ref(up);
            _ = BIO_up_ref(down);
            OpenSsl.SSL_set_bio(server, up, down);
            OpenSsl.SSL_set_bio(client, down, up);
            SSL_set_accept_state(server);
            OpenSsl.SSL_set_connect_state(client);
            for (int flight = 0; flight < MaxFlights; flight++)
            {
                nint side = flight % 2 == 0 ? client : server;
                OpenSsl.ERR_clear_error();
                int result = OpenSsl.SSL_do_handshake(side);
                if (result == 1 && side == client)
                {
                    return null;
                }

                if (result != 1 && OpenSsl.SSL_get_error(side, result) != OpenSsl.ErrorWantRead)
                {
                    break;
                }
            }

            return $"no handshake succeeds with its key {certificate.KeyName} ({LastError()})";
        }
        finally
        {
            OpenSsl.SSL_free(client);
            OpenSsl.SSL_free(server);
            OpenSsl.SSL_CTX_free(context);
            OpenSsl.ERR_clear_error();
        }
    }

    private sealed record Fault(int Code, int Depth, CertificateInfo Of);
}
