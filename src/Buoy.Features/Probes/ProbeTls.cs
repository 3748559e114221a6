using System.Net;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Buoy.Control;
using Buoy.Linux.Files;

namespace Buoy.Features.Probes;

/// <summary>The TLS settings of one request. With .NET's defaults a probe would pass where curl fails.</summary>
public sealed class ProbeTls : IDisposable
{
    private const X509KeyUsageFlags ServerUsages =
        X509KeyUsageFlags.DigitalSignature | X509KeyUsageFlags.KeyEncipherment | X509KeyUsageFlags.KeyAgreement;

    /// <summary>
    /// The daemon reads each file whole for each request, hence the limit. A system's CA bundle has about 200 KiB.
    /// </summary>
    private const int MaxFileSize = 4 << 20;

    private readonly bool _isInsecure, _trustsAnyIssuer;
    private readonly X509Certificate2Collection? _authorities, _clientChain;
    private readonly X509Certificate2? _client;

    /// <summary>Trusts the machine's authorities, and has no client certificate.</summary>
    internal ProbeTls()
    {
    }

    /// <summary>Reads the probe's files, so that a renewal needs no restart. Throws <see cref="IOException"/>.
    /// </summary>
    internal ProbeTls(Probe probe)
    {
        _isInsecure = probe.IsInsecure;
        _trustsAnyIssuer = probe.TrustsAnyIssuer;
        _authorities = Load(probe.Ca, "certificate", ReadAll);
        _clientChain = Load(probe.Cert, "certificate", ReadAll);
        _client = Load(probe.Cert, "key of its certificate", ReadWithKey);
    }

    /// <summary>What was wrong with the server's certificate, or null if nothing was or none was received.</summary>
    internal string? Refusal { get; private set; }

    /// <summary>
    /// Describes the certificate of <c>--cert</c>, or its issuer in that file, if it is not valid now. Otherwise
    /// returns null.
    /// </summary>
    internal string? DescribeOutdatedClient()
    {
        if (_client is null)
        {
            return null;
        }

        var issuers = _clientChain!.Where(certificate => certificate.Subject == _client.Issuer).ToList();
        if (!IsValidNow(_client))
        {
            return NotValidNow(_client);
        }

        if (issuers.Count == 0 || issuers.Exists(IsValidNow))
        {
            return null;
        }

        return NotValidNow(issuers[0]);
    }

    /// <summary>Accepts any certificate, and reads no authority from the disk or the network.</summary>
    public static SslClientAuthenticationOptions Unverified(string host) => new()
    {
        TargetHost = host,

        // A resumed session would hide a new certificate.
        AllowTlsResume = false,
        RemoteCertificateValidationCallback = static (_, certificate, _, _) => certificate is not null,
        CertificateChainPolicy = new()
        {
            DisableCertificateDownloads = true, RevocationMode = X509RevocationMode.NoCheck,
            TrustMode = X509ChainTrustMode.CustomRootTrust,
        },
    };

    public void Dispose()
    {
        _client?.Dispose();
        foreach (var certificate in (_authorities ?? []).Concat(_clientChain ?? []))
        {
            certificate.Dispose();
        }
    }

    internal SslClientAuthenticationOptions Options(string host)
    {
        var options = Unverified(host);
        options.ApplicationProtocols = [SslApplicationProtocol.Http11];
        if (_client is not null)
        {
            options.ClientCertificateContext = SslStreamCertificateContext.Create(_client, _clientChain, offline: true);
        }

        if (_isInsecure)
        {
            return options;
        }

        var policy = options.CertificateChainPolicy!;
        bool usesSystem = _authorities is null && !_trustsAnyIssuer;
        policy.TrustMode = usesSystem ? X509ChainTrustMode.System : X509ChainTrustMode.CustomRootTrust;
        policy.CustomTrustStore.AddRange(_authorities ?? []);
        options.RemoteCertificateValidationCallback = (_, _, chain, errors) =>
        {
            Refusal = Fault(host, chain, errors);
            return Refusal is null;
        };
        return options;
    }

    private static T? Load<T>(string? path, string what, Func<string, T> read)
        where T : class
    {
        if (path is null)
        {
            return null;
        }

        if (Path.Exists(path) && !FileIdentity.IsRegular(path))
        {
            throw new IOException($"{path} is no regular file, expected one in PEM");
        }

        if (FileIdentity.SizeOf(path) > MaxFileSize)
        {
            throw new IOException($"{path} has more than {MaxFileSize >> 20} MiB, expected a file in PEM");
        }

        try
        {
            return read(path);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw new IOException($"{path} has no {what} in PEM", e);
        }
    }

    private static X509Certificate2 ReadWithKey(string path)
    {
        string pem = InputFile.ReadText(path);
        return X509Certificate2.CreateFromPem(pem, pem);
    }

    private static X509Certificate2Collection ReadAll(string path)
    {
        X509Certificate2Collection all = [];
        all.ImportFromPem(InputFile.ReadText(path));
        if (all.Count <= 0)
        {
            throw new CryptographicException();
        }

        return all;
    }

    /// <summary>
    /// Searches by the certificate's bytes, because the collection's own search compares only issuer and serial number.
    /// </summary>
    private static bool Has(X509Certificate2Collection all, X509Certificate2 wanted) =>
        all.Any(certificate => certificate.RawDataMemory.Span.SequenceEqual(wanted.RawDataMemory.Span));

    private static List<string> AlternativeNames(X509Certificate2 certificate) =>
        [.. certificate.Extensions.OfType<X509SubjectAlternativeNameExtension>()
            .SelectMany(static names => names.EnumerateDnsNames()
                .Concat(names.EnumerateIPAddresses().Select(static address => $"{address}")))];

    private static bool IsValidNow(X509Certificate2 certificate) =>
        certificate.NotBefore <= DateTime.Now && DateTime.Now <= certificate.NotAfter;

    private static string NotValidNow(X509Certificate2 certificate) =>
        $"a certificate that is not valid now ({certificate.Subject}, from "
        + $"{certificate.NotBefore:yyyy-MM-dd HH:mm} to {certificate.NotAfter:yyyy-MM-dd HH:mm})";

    private static string Describe(X509Certificate2 certificate, X509ChainStatus status) => status.Status switch
    {
        X509ChainStatusFlags.NotTimeValid => NotValidNow(certificate),
        X509ChainStatusFlags.PartialChain =>
            $"a certificate whose issuer is neither trusted nor in its chain ({certificate.Issuer})",
        X509ChainStatusFlags.UntrustedRoot => $"a certificate whose issuer is not trusted ({certificate.Issuer})",
        _ => $"a certificate that is not valid ({certificate.Subject}: {status.StatusInformation.Trim()})",
    };

    private string? Fault(string host, X509Chain? chain, SslPolicyErrors errors)
    {
        if (chain is not { ChainElements.Count: > 0 })
        {
            return "no certificate";
        }

        // Unlike curl, .NET falls back on the common name if the host is a DNS name and all alternative names are IP
        // addresses, or the other way round.
        var leaf = chain.ChainElements[0].Certificate;
        var names = AlternativeNames(leaf);
        bool hasOnlyOtherKind = names.Count > 0 && !names.Exists(n => IPAddress.IsValid(n) == IPAddress.IsValid(host));
        if (errors.HasFlag(SslPolicyErrors.RemoteCertificateNameMismatch) || hasOnlyOtherKind)
        {
            return $"a certificate for another name ({string.Join(", ", names.DefaultIfEmpty(leaf.Subject))})";
        }

        if (_trustsAnyIssuer)
        {
            return IsValidNow(leaf) ? null : NotValidNow(leaf);
        }

        if (leaf.Extensions.OfType<X509KeyUsageExtension>().Any(static usage => (usage.KeyUsages & ServerUsages) == 0))
        {
            return "a certificate whose key usage does not fit a server";
        }

        foreach (var (index, element) in chain.ChainElements.Index())
        {
            // Like curl, and unlike .NET, this trusts a listed certificate that is no root.
            var certificate = element.Certificate;
            bool isTrustedRoot = index == chain.ChainElements.Count - 1 && errors == SslPolicyErrors.None;
            bool isAnchor = isTrustedRoot || IsListed(certificate);
            var faults = element.ChainElementStatus.Where(status => !isAnchor
                || status.Status is not (X509ChainStatusFlags.PartialChain or X509ChainStatusFlags.UntrustedRoot));
            if (faults.ToList() is [var fault, ..])
            {
                return Describe(certificate, fault);
            }

            if (isAnchor)
            {
                return null;
            }

            // .NET also uses intermediates that any program of this user has once downloaded.
            if (index > 0 && !Has(chain.ChainPolicy.ExtraStore, certificate))
            {
                return $"a chain that lacks its intermediate ({certificate.Subject})";
            }
        }

        return "a certificate that is not trusted";
    }

    private bool IsListed(X509Certificate2 certificate)
    {
        if (_authorities is not null)
        {
            return Has(_authorities, certificate);
        }

        using var store = new X509Store(StoreName.CertificateAuthority, StoreLocation.LocalMachine, OpenFlags.ReadOnly);
        return Has(store.Certificates, certificate);
    }
}
