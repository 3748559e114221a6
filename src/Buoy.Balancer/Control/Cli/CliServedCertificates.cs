using System.Security.Cryptography;
using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;
using Buoy.Tls;

namespace Buoy.Balancer.Control.Cli;

/// <summary>
/// The commands <c>show ssl sni</c> and <c>dump ssl cert</c>. They show the certificates in use, which may differ from
/// the files.
/// </summary>
internal static class CliServedCertificates
{
    public static CliReply Names(CliContext c, string[] w)
    {
        var config = c.Plane.State.Config;
        string? frontend = null;
        bool expired = false;
        long ahead = 0;
        for (int i = 3; i < w.Length; i++)
        {
            string value = w.ElementAtOrDefault(i + 1) ?? "";
            switch (w[i])
            {
                case "-A":
                    expired = true;
                    break;
                case "-f" when config.FindProxy(ProxySide.Frontend, value) is not null:
                    frontend = w[++i];
                    break;
                case "-t" when Seconds(value) is { } seconds:
                    ahead = seconds;
                    i++;
                    break;
                default:
                    return CliReply.Error(
                        $"'show ssl sni' expects -f <frontend>, -A or -t <time> but got '{string.Join(' ', w[i..])}'.");
            }
        }

        var lines =
            from bind in config.Binds
            let section = config.Proxies[bind.Proxy].Name
            where frontend is null || frontend == section
            from one in bind.Tls?.Entrance?.Served() ?? []
            let facts = one.Use.Certificate.Facts
            where !expired || (facts.NotAfter - DateTimeOffset.UtcNow).TotalSeconds < ahead
            from name in one.Use.Names!.Distinct()
            select string.Join('\t', $"{section}/{bind.Place}", name, NegativeFilters(name, one.Use.Exceptions),
                one.Use.Certificate.KeyKind == "EC" ? "ecdsa" : one.Use.Certificate.KeyKind.ToLowerInvariant(),
                one.Path, CliCertificates.Time(facts.NotAfter), CliCertificates.Time(facts.NotBefore) + "\n");
        return new CliReply(
            "# Frontend/Bind\tSNI\tNegative Filter\tType\tFilename\tNotAfter\tNotBefore\n" + string.Concat(lines));
    }

    private static string NegativeFilters(string name, IReadOnlyCollection<string>? exceptions)
    {
        if (name.StartsWith("*.", StringComparison.Ordinal) && exceptions?.Count > 0)
        {
            return "!" + string.Join(",!", exceptions);
        }

        return "-";
    }

    private static long? Seconds(string text)
    {
        if (text is not [>= '0' and <= '9', ..])
        {
            return null;
        }

        return Math.Min(int.MaxValue, Units.Atol(text, out string unit))
            * unit switch { "" or "s" => 1, "m" => 60, "h" => 3600, "d" => 86400, _ => (long?)null };
    }

    /// <summary>
    /// Prints the key, certificate and chain in PEM. A name that starts with <c>*</c> selects the uncommitted
    /// certificate.
    /// </summary>
    public static CliReply Dump(CliContext c, string[] w)
    {
        var store = CliCertificates.Store(c);
        string name = w.ElementAtOrDefault(3) ?? "";
        var found = store.Changes.Pending is { } pending && name == "*" + pending.Path
            ? pending.Certificate
            : store.Certificates.GetValueOrDefault(name);
        if (found is null)
        {
            return CliReply.Error($"Can't display the certificate: there is none called '{name}'!");
        }

        return new CliReply(KeyOf(found.Texts) + string.Concat(found.Chain.Prepend(found.Facts)
            .Select(static f => PemEncoding.WriteString("CERTIFICATE", f.Der) + "\n")));
    }

    private static string KeyOf(CertificateTexts texts)
    {
        string text = Encoding.ASCII.GetString([.. texts.IsKeyNamed ? [] : texts.Pem, (byte)'\n', .. texts.Key ?? []]);
        for (; PemEncoding.TryFind(text, out var part); text = text[part.Location.End..])
        {
            if (text[part.Label].EndsWith("PRIVATE KEY", StringComparison.Ordinal))
            {
                return text[part.Location] + "\n";
            }
        }

        return "";
    }
}
