using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Health;
using Buoy.Balancer.Language;
using Buoy.Tls;

namespace Buoy.Balancer.Loading.CheckParsers;

/// <summary>
/// Options of a server line about TLS (configuration manual 5.2), for its traffic and its health checks.
/// </summary>
internal static class CheckTlsParser
{
    private const int Tls10 = 0x301, Tls13 = 0x304;

    /// <summary>
    /// Returns the settings with the option at <paramref name="i"/> applied, or null if it is not a TLS option.
    /// </summary>
    /// <param name="proxy">The name of the proxy.</param>
    public static CheckTls? Option(LoadingContext context, CheckTls tls, string o, string proxy, ref int i)
    {
        switch (o)
        {
            case "check-ssl" or "no-check-ssl":
                return tls with { Always = o == "check-ssl", HasPlainChecks = o != "check-ssl" };
            case "verify":
                return context[++i] switch
                {
                    "none" => tls with { Verify = false },
                    "required" => tls with { Verify = true },
                    "" => throw new ConfigurationException("'verify' : missing verify method."),
                    var unknown => throw new ConfigurationException(
                        $"'verify' expects none or required, but got '{unknown}'."),
                };
            case "ca-file":
                return tls with { Authorities = Readable(context, o,
                    Value(context, o, "missing CAfile path.", ref i)) };
            case "crl-file":
                return tls with { Revocations = Readable(context, o,
                    Value(context, o, "missing CRLfile path.", ref i)) };
            case "crt":
                return tls with
                {
                    Certificate = context.CertificateName(Value(context, o, "missing certificate file path.", ref i)),
                };
            case "ciphers":
                return tls with { Ciphers = Value(context, o, "missing cipher suite.", ref i) };
            case "ciphersuites":
                return tls with { CipherSuites = Value(context, o, "missing cipher suite.", ref i) };
            case "curves" or "ecdhe":
                return tls with { Curves = Value(context, o, "missing curve suite.", ref i) };
            case "sigalgs":
                return tls with { Signatures = Value(context, o, "missing signature algorithm list.", ref i) };
            case "client-sigalgs":
                return tls with { ClientSignatures = Value(context, o, "missing signature algorithm list.", ref i) };
            case "check-sni":
                return tls with { ServerName = Value(context, o, "missing SNI.", ref i) };
            case "verifyhost":
                return tls with { VerifyName = Value(context, o, "missing hostname to verify against.", ref i) };
            case "check-alpn":
                return tls with { Protocols = CheckTls.ProtocolList(Value(context, o, NoProtocols, ref i)) };
            case "alpn":
                return tls with { TrafficProtocols = CheckTls.ProtocolList(Value(context, o, NoProtocols, ref i)) };
            case "npn":
                Value(context, o, "expected a list of protocols, such as http/1.1.", ref i);
                IgnoredKeywords.Warn(context, IgnoredKeywords.Server, o);
                return tls;
            case "ssl" or "no-ssl":
                return tls with { IsOn = o == "ssl", IsOffered = tls.IsOffered || o == "ssl" };
            case "tls-tickets" or "no-tls-tickets":
                return tls with { NoTickets = o == "no-tls-tickets" };
            case "ssl-reuse" or "no-ssl-reuse":
                return tls with { NoReuse = o == "no-ssl-reuse" };
            case "renegotiate" or "no-renegotiate":
                return tls with { Renegotiates = o == "renegotiate" };
            case "check-sni-auto" or "no-check-sni-auto":
                return tls with { ChecksAskForHost = o == "check-sni-auto" };
            case "sni-auto":
                return tls with { AutomaticName = ServerNameOfTraffic(context, "req.hdr(host),field(1,:)", proxy) };
            case "no-sni-auto":
                return tls with { AutomaticName = null };
            case "sni":
                return tls with
                {
                    TrafficName =
                        ServerNameOfTraffic(context, Value(context, o, "missing sni expression.", ref i), proxy),
                };
            case "ssl-min-ver" or "ssl-max-ver":
                string version = Value(context, o, "missing the ssl/tls version.", ref i);
                return tls with
                {
                    Versions = Version(tls.Versions, o, version)
                        ?? throw new ConfigurationException($"'{version}' : unknown ssl/tls version."),
                };
            default:
                if (Version(tls.Versions, o, "") is not { } versions)
                {
                    return null;
                }

                return tls with { Versions = versions };
        }
    }

    /// <summary>
    /// Returns the default TLS versions of server lines from the words of <c>ssl-default-server-options</c>, which have
    /// already been validated.
    /// </summary>
    public static TlsVersions Defaults(string words)
    {
        var versions = default(TlsVersions);
        string[] options = words.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        for (int i = 0; i < options.Length; i++)
        {
            versions = Version(versions, options[i], i + 1 < options.Length ? options[i + 1] : "") ?? versions;
        }

        return versions;
    }

    public const string NoProtocols = "expected a list of protocols, such as h2,http/1.1.";

    /// <summary>
    /// Applies ssl-min-ver, ssl-max-ver, force-… or no-…. Returns null for any other option or an unknown version.
    /// </summary>
    public static TlsVersions? Version(TlsVersions before, string o, string value)
    {
        if (o is "ssl-min-ver" or "ssl-max-ver")
        {
            int bound = value switch
            {
                "SSLv3" => 0x300,
                "TLSv1.0" => Tls10,
                "TLSv1.1" => 0x302,
                "TLSv1.2" => 0x303,
                "TLSv1.3" => Tls13,
                _ => 0,
            };
            if (bound == 0)
            {
                return null;
            }

            if (o == "ssl-min-ver")
            {
                return before with { Lowest = bound };
            }

            return before with { Highest = bound };
        }

        int dash = o.IndexOf('-');
        if (dash < 0)
        {
            return null;
        }

        int minorVersion = o[(dash + 1)..] switch
        {
            "sslv3" => 0,
            "tlsv10" => 1,
            "tlsv11" => 2,
            "tlsv12" => 3,
            "tlsv13" => 4,
            _ => -1,
        };
        if (minorVersion < 0)
        {
            return null;
        }

        return o[..dash] switch
        {
            "force" => before with { Lowest = 0x300 + minorVersion, Highest = 0x300 + minorVersion },
            "no" => before with { Without = before.Without | (1 << minorVersion) },
            _ => null,
        };
    }

    /// <summary>Returns the path of a CA or CRL file. Throws if the file has no PEM content.</summary>
    private static string Readable(LoadingContext context, string option, string name)
    {
        string path = context.AuthorityPath(name);
        if (context.Certificates.Authorities(path).Count > 0)
        {
            return path;
        }

        _ = PemFiles.Read(path, out string problem);
        throw new ConfigurationException($"Couldn't open the ca-file '{path}' ({problem}).")
        {
            Also = $"config : '{option}' : unable to load {path}.",
        };
    }

    private static string Value(LoadingContext context, string o, string missing, ref int i)
    {
        if (context[++i] is not { Length: > 0 } a)
        {
            throw new ConfigurationException($"'{o}' : {missing}");
        }

        return a;
    }

    private static SampleExpression ServerNameOfTraffic(LoadingContext context, string text, string proxy)
    {
        var samples = new SampleContext
        {
            Places = SamplePlaces.ServerSource, What = "sni", Proxy = proxy, Place = context.Place,
            Pending = context.Rules.Pending,
            Patterns = context.Patterns,
            Added = context.Samples,
        };
        return SampleParser.Parse(text, samples, out string error)
            ?? throw new ConfigurationException($"'sni' expects a sample expression: {error}");
    }
}
