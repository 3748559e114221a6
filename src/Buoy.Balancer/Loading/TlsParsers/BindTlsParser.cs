using Buoy.Balancer.Configuration;
using Buoy.Balancer.Expressions.Samples.Converters;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading.CheckParsers;
using Buoy.Tls;

namespace Buoy.Balancer.Loading.TlsParsers;

/// <summary>Options of a bind line about TLS (configuration manual 5.1).</summary>
internal static class BindTlsParser
{
    /// <summary>The highest of OpenSSL's error numbers for certificate verification.</summary>
    private const int LastError = 94;

    private static readonly Dictionary<string, string> Missing = new()
    {
        ["alpn"] = CheckTlsParser.NoProtocols.TrimEnd('.'), ["npn"] = "expected a list of protocols, such as http/1.1",
        ["ca-file"] = "missing CAfile path", ["ca-verify-file"] = "missing CAfile path",
        ["crl-file"] = "missing CRLfile path", ["ca-ignore-err"] = "missing error IDs list",
        ["crt-ignore-err"] = "missing error IDs list", ["ciphers"] = "missing cipher suite",
        ["ciphersuites"] = "missing cipher suite", ["curves"] = "missing curve suite",
        ["ecdhe"] = "missing named curve", ["sigalgs"] = "missing signature algorithm list",
        ["client-sigalgs"] = "missing signature algorithm list", ["default-crt"] = "missing certificate location",
        ["ca-sign-file"] = "missing CAfile path", ["ca-sign-pass"] = "missing CAkey password",
        ["verify"] = "missing verify method",
        ["ssl-min-ver"] = "missing the ssl/tls version", ["ssl-max-ver"] = "missing the ssl/tls version",
        ["tls-ticket-keys"] = "expected the path of a file with ticket keys", ["crt"] = "missing certificate location",
        ["crt-list"] = "missing certificate location",
    };

    /// <summary>The options that a crt-list line may have in brackets.</summary>
    private static readonly HashSet<string> Listed =
        [.. ("allow-0rtt alpn ca-file ca-verify-file ciphers ciphersuites client-sigalgs crl-file curves ecdhe "
            + "no-alpn no-ca-names npn sigalgs ssl-min-ver ssl-max-ver verify").Split(' ')];

    public static bool TakesValue(string option) => Missing.ContainsKey(option);

    /// <summary>Returns true if a crt-list line may have the option in brackets.</summary>
    public static bool IsListed(string option) => Listed.Contains(option);

    /// <summary>Returns the error message for an option that is not allowed in a crt-list.</summary>
    public static string NotListed(string o)
    {
        if (o is "ech" or "ktls")
        {
            return $"'{o}' is not supported yet";
        }

        return $"unknown ssl keyword {o}";
    }

    /// <summary>
    /// Returns the settings with the option at <paramref name="i"/> applied, or null if it is not a TLS option.
    /// </summary>
    public static BindTls? Option(LoadingContext context, BindTls tls, string o, ref int i)
    {
        if (o is "crt" or "default-crt" or "crt-list")
        {
            // The certificates are loaded after the whole line has been parsed, because only then is it known whether
            // the bind uses TLS.
            _ = Value(o, context[++i]);
            return tls;
        }

        return Apply(context, tls, o, TakesValue(o) ? context[++i] : "");
    }

    /// <summary>
    /// Returns the settings with an option of a bind line or a crt-list applied, or null if the option is unknown.
    /// </summary>
    public static BindTls? Apply(LoadingContext context, BindTls tls, string o, string value)
    {
        var s = tls.Settings;
        switch (o)
        {
            case "ssl":
                return tls with { IsOn = true };
            case "strict-sni" or "no-strict-sni":
                return tls with { IsStrict = o == "strict-sni" };
            case "allow-0rtt":
                // The option has no effect: early data is rejected, so the client sends it again after the handshake.
                return tls;
            case "npn":
                // As in HAProxy, a line with npn gets no default for ALPN.
                _ = Value(o, value);
                IgnoredKeywords.Warn(context, IgnoredKeywords.Bind, o);
                return tls with { Settings = s with { Protocols = s.Protocols ?? "" } };
            case "alpn":
                return tls with { Settings = s with { Protocols = Value(o, value) } };
            case "ca-file":
                return tls with { Settings = s with { Authorities = Readable(context, o, value) } };
            case "ca-verify-file":
                return tls with { Settings = s with { UntoldAuthorities = Readable(context, o, value) } };
            case "crl-file":
                return tls with { Settings = s with { Revocations = Readable(context, o, value) } };
            case "ca-ignore-err":
                return tls with { Settings = s with { IgnoredAuthorityErrors = Errors(context, o, Value(o, value)) } };
            case "crt-ignore-err":
                return tls with { Settings = s with { IgnoredErrors = Errors(context, o, Value(o, value)) } };
            case "no-ca-names":
                return tls with { Settings = s with { NoCaNames = true } };
            case "ciphers":
                return tls with { Settings = s with { Ciphers = Value(o, value) } };
            case "ciphersuites":
                return tls with { Settings = s with { CipherSuites = Value(o, value) } };
            case "curves" or "ecdhe":
                return tls with { Settings = s with { Curves = Value(o, value) } };
            case "tls-ticket-keys":
                return tls with { Tickets = context.TicketFiles.Read(context.FilePath(Value(o, value))) };
            case "no-tls-tickets" or "tls-tickets":
                return tls with { NoTickets = o == "no-tls-tickets" };
            case "generate-certificates":
                return tls with { MakesCertificates = true };
            case "ca-sign-file":
                return tls with { SigningFile = context.FilePath(Value(o, value), context.AuthorityBase) };
            case "ca-sign-pass":
                return tls with { SigningPassword = Value(o, value) };
            case "no-alpn":
                return tls with { Settings = s with { Protocols = "" } };
            case "sigalgs":
                return tls with { Settings = s with { Signatures = Value(o, value) } };
            case "client-sigalgs":
                return tls with { Settings = s with { ClientSignatures = Value(o, value) } };
            case "prefer-client-ciphers":
                return tls with { Settings = s with { ClientChooses = true } };
            case "verify":
                return tls with { Settings = s with { Verification = Value(o, value) switch
                {
                    "none" => ClientVerification.None,
                    "optional" => ClientVerification.Optional,
                    "required" => ClientVerification.Required,
                    _ => throw new ConfigurationException(
                        $"'verify' expects none, optional or required, but got '{value}'"),
                } } };
            default:
                if (TakesValue(o) && o is not ("ssl-min-ver" or "ssl-max-ver"))
                {
                    return null;
                }

                if (CheckTlsParser.Version(tls.Versions, o, TakesValue(o) ? Value(o, value) : "") is { } versions)
                {
                    return tls with { Versions = versions };
                }

                if (TakesValue(o))
                {
                    throw new ConfigurationException($"'{value}' : unknown ssl/tls version");
                }

                return null;
        }
    }

    private static string Value(string option, string value)
    {
        if (value.Length <= 0)
        {
            throw new ConfigurationException($"'{option}' : {Missing[option]}");
        }

        return value;
    }

    /// <summary>Returns the path of a CA or CRL file. Throws if the file has no PEM content.</summary>
    private static string Readable(LoadingContext context, string option, string value)
    {
        string name = Value(option, value);
        string path = context.AuthorityPath(name);
        if (context.Certificates.Authorities(path).Count == 0)
        {
            _ = PemFiles.Read(path, out string problem);
            context.Add(Severity.Alert, $"config : Couldn't open the ca-file '{path}' ({problem}).");
            throw new ConfigurationException($"'{option}' : unable to load {path}");
        }

        return path;
    }

    private static string Errors(LoadingContext context, string option, string list)
    {
        string[] numbers = Array.ConvertAll(
            list.Split(',', StringSplitOptions.RemoveEmptyEntries),
            static one =>
            {
                var number = VerifyErrorConverters.NumberOf(one);
                return number is > 0 ? $"{number}" : one;
            });
        foreach (string one in numbers)
        {
            if (one != "all" && context.Number(one) is < 1 or > LastError)
            {
                throw new ConfigurationException($"'{option}' expects all, or the numbers of errors from 1 to "
                    + $"{LastError}, but '{list}' has {Units.Atoi(one)}");
            }
        }

        return string.Join(',', numbers);
    }
}
