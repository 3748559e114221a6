using System.Globalization;
using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Language;
using Buoy.Balancer.Loading;
using Buoy.Balancer.Loading.TlsParsers;
using Buoy.Tls;

namespace Buoy.Balancer.Control.Cli;

/// <summary>Lists of certificates (crt-list) at run time (management manual 9.3).</summary>
internal static class CliCertificateLists
{
    public static CliReply Show(CliContext c, string[] w)
    {
        bool numbered = w.Length > 3 && w[3] == "-n";
        string? name = w.ElementAtOrDefault(numbered ? 4 : 3);
        var binds = Binds(c).ToList();
        if (name is null)
        {
            return new CliReply(string.Concat(binds.SelectMany(Lists).Distinct().Order(StringComparer.Ordinal)
                .Select(static l => l + "\n")));
        }

        name = CertificateLines.ListName(name);
        if (binds.Find(b => Has(b, name)) is not { } bind)
        {
            return CliReply.Error("didn't find the specified filename");
        }

        var s = new StringBuilder($"# {name}\n");
        foreach (var e in bind.Tls!.Entrance!.Entries.Where(e => e.List == name))
        {
            s.AppendJoin(' ', e.Paths);
            if (numbered)
            {
                s.Append(CultureInfo.InvariantCulture, $":{e.Line}");
            }

            if (e.Options.Length > 0)
            {
                s.Append(" [").Append(e.Options.TrimEnd()).Append(']');
            }

            s.Append(string.Concat(e.Filters.Select(static f => " " + f))).Append('\n');
        }

        return new CliReply(s.ToString());
    }

    /// <summary>
    /// Adds an entry to a crt-list in every listener that uses it. The entry is a certificate's name, or a whole line
    /// given as the payload.
    /// </summary>
    public static CliReply Add(CliContext c, string[] w)
    {
        string? line = c.Session.Payload?.Trim() ?? w.ElementAtOrDefault(4);
        if (w.Length < 4 || line is not { Length: > 0 })
        {
            return CliReply.Error("'add ssl crt-list' expects the name of a list, and then a certificate");
        }

        const string Head = "Can't edit the crt-list: ";
        string list = CertificateLines.ListName(w[3]);
        string givenPath = line.Split([' ', '['], 2)[0];
        var config = c.Plane.State.Config;
        string path = Resolve(config, givenPath);
        line = path + line[givenPath.Length..];
        var binds = Binds(c).Where(b => Has(b, list)).ToList();
        if (binds.Count == 0)
        {
            return CliReply.Error($"{Head}crt-list '{list}' does not exist!");
        }

        if (config.Certificates.Changes.Empty.Contains(path))
        {
            return CliReply.Error($"{Head}certificate '{path}' is empty!");
        }

        if (!config.Certificates.Certificates.ContainsKey(path))
        {
            return CliReply.Error($"{Head}certificate '{path}' does not exist!");
        }

        var present = binds[0].Tls!.Entrance!.Entries.Where(e => e.List == list).ToList();
        if (binds[0].Tls!.Certificates.Any(n => n.IsDirectory && n.Place?.File == list)
            && present.Exists(e => e.Paths.Contains(path)))
        {
            return CliReply.Error($"{Head}that certificate already exists in the directory.");
        }

        var context = new LoadingContext(Environment.GetEnvironmentVariable, config.Certificates)
        {
            Words = ["add"], Place = new SourcePlace(list, 0), AuthorityBase = config.Global.CaBase,
        };
        var finisher = new BindTlsFinisher(context, config.Global);
        int number = present.Select(static e => e.Line).DefaultIfEmpty().Max() + 1;
        foreach (var bind in binds)
        {
            var entrance = bind.Tls!.Entrance!;
            var before = entrance.Entries;
            try
            {
                var named = CertificateLines.Line(context, line, new SourcePlace(list, number))!;
                entrance.Entries = [.. before, finisher.Entry(bind, config.Proxies[bind.Proxy], named)];
            }
            catch (ConfigurationException e)
            {
                return CliReply.Error($"{Head}{e.Message}");
            }

            if (!entrance.Renew(out var wrong))
            {
                entrance.Entries = before;
                return CliReply.Error($"{Head}{wrong.Problem}");
            }
        }

        return CliReply.Note($"Inserting certificate '{path}' in crt-list '{list}'{new string('.', binds.Count)}\n"
            + "Success!");
    }

    /// <summary>
    /// Removes a certificate from a crt-list. If it occurs several times, its line number must be given.
    /// </summary>
    public static CliReply Delete(CliContext c, string[] w)
    {
        if (w.Length < 5)
        {
            return CliReply.Error("'del ssl crt-list' expects the name of a list, and then a certificate");
        }

        const string Head = "Can't delete the entry: ";
        string list = CertificateLines.ListName(w[3]);
        string[] parts = w[4].Split(':');
        parts[0] = Resolve(c.Plane.State.Config, parts[0]);
        int line = parts.Length > 1 ? Units.Atoi(parts[1]) : 0;
        var binds = Binds(c).Where(b => Has(b, list)).ToList();
        if (binds.Count == 0)
        {
            return CliReply.Error($"{Head}crt-list '{list}' does not exist!");
        }

        if (!c.Plane.State.Config.Certificates.Certificates.ContainsKey(parts[0]))
        {
            return CliReply.Error($"{Head}certificate '{parts[0]}' does not exist!");
        }

        bool Meant(CertificateEntry e) => e.List == list && e.Paths.Contains(parts[0]) && (line == 0 || e.Line == line);
        int found = binds[0].Tls!.Entrance!.Entries.Count(Meant);
        if (found == 0)
        {
            return CliReply.Error($"{Head}the crt-list '{list}' has no certificate '{parts[0]}'.");
        }

        if (found > 1)
        {
            return CliReply.Error(
                $"{Head}the certificate '{parts[0]}' is several times there, please use its line number!");
        }

        foreach (var entrance in binds.Select(static b => b.Tls!.Entrance!))
        {
            entrance.Entries = [.. entrance.Entries.Where(e => !Meant(e))];
            _ = entrance.Renew(out _);
        }

        return CliReply.Note($"Entry '{parts[0]}' deleted in crtlist '{list}'!");
    }

    /// <summary>
    /// Resolves a certificate's name. One that is not known as given is relative to crt-base, as in a crt-list file.
    /// </summary>
    private static string Resolve(BalancerConfig config, string name)
    {
        if (config.Certificates.Certificates.ContainsKey(name))
        {
            return name;
        }

        return new LoadingContext(static _ => null, config.Certificates) { CertificateBase = config.Global.CrtBase }
            .CertificateName(name);
    }

    private static IEnumerable<BindConfig> Binds(CliContext c) =>
        c.Plane.State.Config.Binds.Where(static b => b.Tls?.Entrance is not null);

    private static bool Has(BindConfig bind, string list) => Lists(bind).Contains(list);

    /// <summary>Returns a bind's crt-lists and directories, including empty ones.</summary>
    private static IEnumerable<string> Lists(BindConfig bind) =>
        bind.Tls!.Certificates.Select(static n => n.Place?.File).OfType<string>();
}
