using Buoy.Balancer.Acme;
using Buoy.Balancer.Language;
using Buoy.Linux.Files;
using Buoy.Tls;

namespace Buoy.Balancer.Loading.TlsParsers;

/// <summary>
/// A certificate whose files are named one by one, as <c>load</c> and <c>ssl-f-use</c> do (configuration manual of 3.2,
/// 12.7.1).
/// </summary>
internal sealed class CertificateLoad
{
    private readonly Dictionary<string, string> _beside = new(StringComparer.Ordinal);
    private string? _acme;
    private string[] _domains = [];

    /// <summary>The argument of <c>crt</c>.</summary>
    public string? File { get; private set; }

    /// <summary>The argument of <c>ocsp-update</c>.</summary>
    public string? StatusUpdate { get; private set; }

    /// <summary>The argument of <c>alias</c>.</summary>
    public string? Alias { get; private set; }

    /// <summary>Stores a parameter and its value. Returns false if the parameter is unknown.</summary>
    public bool Take(string word, string value)
    {
        if (word is "bits" or "generate-dummy" or "ips" or "jwt" or "keytype")
        {
            throw new ConfigurationException($"'{word}' is not supported yet");
        }

        if (word is not ("crt" or "key" or "issuer" or "ocsp" or "sctl" or "alias" or "ocsp-update" or "acme"
            or "domains"))
        {
            return false;
        }

        if (value.Length == 0)
        {
            throw new ConfigurationException($"'{word}' expects an argument");
        }

        switch (word)
        {
            case "crt":
                File = value;
                break;
            case "alias":
                Alias = value;
                break;
            case "acme":
                _acme = value;
                break;
            case "domains":
                _domains = value.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
                break;
            case "ocsp-update":
                StatusUpdate = value;
                break;
            default:
                _beside["." + word] = value;
                break;
        }

        return true;
    }

    /// <summary>Loads the certificate, and returns its name in the certificate store.</summary>
    /// <param name="store">The name of its crt-store section, or empty for the unnamed store.</param>
    /// <param name="directory">The base directory of relative paths, or null for the usual one.</param>
    /// <param name="keyDirectory">The base directory of a relative key path, or null for the usual one.</param>
    public string Load(LoadingContext context, string store, string? directory, string? keyDirectory)
    {
        if (File is null)
        {
            throw new ConfigurationException("'crt' is missing: which certificate?");
        }

        string path = context.FilePath(File, directory);
        string name = store.Length > 0 ? $"@{store}/{File}" : path;
        var beside = _beside.ToDictionary(
            static b => b.Key,
            b => context.FilePath(b.Value, b.Key == ".key" ? keyDirectory ?? context.KeyBase ?? directory : directory));
        var certificates = context.Certificates;
        if (_acme is not null)
        {
            Order(context, name, path);

            // An issued certificate is written to one file together with its new key, which replaces the key file.
            if (ReferencedFiles.Exists(path)
                && ReferencedFiles.ReadUtf8(path).AsSpan().IndexOf("PRIVATE KEY-----"u8) >= 0)
            {
                beside.Remove(".key");
            }
        }

        if (certificates.Load(name, path, beside, out string? problem) is null)
        {
            throw new ConfigurationException(problem!.TrimEnd('.'));
        }

        OcspUpdateParser.Note(context, name, StatusUpdate);
        if (Alias is not null)
        {
            certificates.Aliases[$"@{store}/{Alias}"] = name;
        }

        if (store.Length > 0)
        {
            certificates.Aliases[name] = name;
        }

        return name;
    }

    /// <summary>
    /// Registers the certificate to be ordered by ACME. A temporary certificate is used until it has been issued.
    /// </summary>
    private void Order(LoadingContext context, string name, string path)
    {
        if (!context.Rules.Experimental)
        {
            throw new ConfigurationException("'acme' is experimental: it needs 'expose-experimental-directives' in the "
                + "global section");
        }

        if (_domains.Length == 0)
        {
            throw new ConfigurationException("'acme' needs 'domains': which hosts is the certificate for?");
        }

        // This is no error, because a CA that has validated the domain in another way issues without a challenge.
        foreach (string wildcard in _domains.Where(static d => d.StartsWith("*.", StringComparison.Ordinal)))
        {
            context.Advise($"config : parsing [{context.Place}] : 'domains' has the wildcard '{wildcard}', which "
                + "HTTP-01 cannot obtain, so the whole order fails unless the CA has validated that domain before. "
                + "List each name, or use certbot's DNS plugin.");
        }

        context.Ordered.Add((new AcmeCertificate(name, _acme!, _domains) { File = path }, context.Place));
        if (!ReferencedFiles.Exists(path))
        {
            context.Certificates.Add(name, new CertificateTexts(CertificateOrders.Temporary(_domains)));
        }
    }
}
