using Buoy.Features.Setup;
using Buoy.Replication;

namespace Buoy.Features.Sites.Editing;

/// <summary>Where the clients of an added site arrive.</summary>
internal sealed record SiteEntry(bool HasTls, int Port);

/// <summary>
/// The edit of <c>buoy site add</c>. It does no I/O. It throws <see cref="AmbiguousEditException"/>, or
/// <see cref="FormatException"/> if the options contradict the files.
/// </summary>
/// <param name="frontend">The frontend that the operator has chosen, or null.</param>
internal sealed class SiteAddition(ConfigDraft draft, WebSite site, string? frontend = null)
{
    private const int HttpPort = 80, HttpsPort = 443;

    private readonly SiteLines _lines = new(site.Names);
    private readonly List<Entrance> _entrances = Entrance.Of(draft);

    /// <summary>Whether the site may have servers that a login or a denial guards for another site.</summary>
    public bool IsForced { get; init; }

    public string CertificateFile => _lines.CertificateFile(draft.Files[0].Path);

    /// <summary>Changes nothing if the files have this site already.</summary>
    public SiteEntry Make()
    {
        SiteEntry? entry = null;
        const string Advice = "put these lines into the frontends and behind them";
        AmbiguousEditException.Advising(Advice, ByHand(), () => entry = Existing() ?? Add());
        return entry!;
    }

    private static bool IsRedirectToTls(ConfigLine line) => line.Words.ToArray()
        is ["http-request", "redirect", "scheme", "https", ..] or ["redirect", "scheme", "https", ..];

    private static bool RedirectsAll(Entrance entrance) => entrance.Section.Lines.Exists(line =>
        IsRedirectToTls(line) && HostCondition.Of(line, entrance.Section).Tests.TrueForAll(HoldsForPlainPages));

    private static bool HoldsForPlainPages((string[] Words, bool MustHold) test) => !test.MustHold
        && (test.Words is ["ssl_fc"] || test.Words.Any(RouteOrder.NamesChallenges));

    private static SiteEntry EntryOf(Entrance entrance, bool hasTls)
    {
        int usual = hasTls ? HttpsPort : HttpPort;
        return new(hasTls, entrance.Ports(hasTls).OrderBy(port => port != usual).FirstOrDefault(usual));
    }

    private List<string> ByHand()
    {
        List<string> lines = [];
        if (site.Contact is not null)
        {
            lines.AddRange(["global", $"  {WebSite.Experimental}", .. site.AcmeSection()]);
            lines.AddRange(["frontend FOR-PORT-80", $"  {_lines.Challenge(WebSite.AcmeMap)}"]);
        }

        string? acme = site.Contact is null ? null : WebSite.AcmeName;
        lines.Add(site.HasTls ? "frontend FOR-PORT-443" : "frontend FOR-PORT-80");
        lines.AddRange(site.HasTls ? [$"  {_lines.Certificate(CertificateFile, acme)}"] : []);
        return [.. lines, $"  {_lines.Route}", $"backend {_lines.Backend}", "  mode http", .. BackendLines()];
    }

    private List<string> BackendLines()
    {
        string label = site.Names[0].Split('.')[0];
        return site.BackendLines(char.IsAsciiLetter(label[0]) ? label : "web");
    }

    private SiteEntry? Existing()
    {
        var route = HostRoute.Of(draft).Find(route => route.Backend == _lines.Backend);
        var backend = draft.Config.Proxies.FirstOrDefault(proxy => proxy.HasBackend && proxy.Name == _lines.Backend);
        if (route is null || backend is null)
        {
            return null;
        }

        var certificate = route.Entrance.Section.With("ssl-f-use").Find(line => line.Word(2) == CertificateFile);
        bool isSame = route.Condition.Names.ToHashSet().SetEquals(site.Names)
            && backend.Servers.Select(static s => (s.Address, s.Port)).ToHashSet()
                .SetEquals(site.Servers.Select(static s => ((System.Net.IPAddress?)s.Address, s.Port)))
            && site.HasTls == (certificate is not null)
            && (site.Contact is not null) == (certificate?.Word(3) == "acme");
        if (!isSame)
        {
            throw new FormatException($"{route.Line.Place} has this site already, with other names, servers or TLS. "
                + "buoy server add and buoy server remove change its servers. For the rest, edit the file and run "
                + "buoy apply");
        }

        return EntryOf(route.Entrance, site.HasTls || HasCertificate(route.Entrance));
    }

    private SiteEntry Add()
    {
        RefuseKnownName();
        var plain = OnPort(HttpPort, withTls: false);
        var chosen = frontend is null ? null : _entrances.Find(entrance => entrance.Proxy.Name == frontend)
            ?? throw new FormatException($"--frontend is '{frontend}', expected one in HTTP mode: "
                + string.Join(", ", _entrances.Select(static e => e.Proxy.Name).DefaultIfEmpty("the files have none")));
        return site.HasTls ? AddWithTls(chosen, plain) : AddWithoutCertificate(chosen, plain);
    }

    private SiteEntry AddWithoutCertificate(Entrance? chosen, List<Entrance> plain)
    {
        var entrance = chosen ?? (plain.Count > 0 ? plain : OnPort(HttpsPort, withTls: true)) switch
        {
            [var only] => only,
            var several => throw NoSingle(several, HttpPort),
        };
        bool needsTls = RedirectsAll(entrance) || (entrance.HasTls && !entrance.Ports(withTls: false).Any());
        if (needsTls && !entrance.HasTls)
        {
            entrance = OnPort(HttpsPort, withTls: true) is [var secure] ? secure : entrance;
        }

        if (needsTls && !HasCertificate(entrance))
        {
            throw new FormatException($"clients come to {draft.Files[0].Path} only by HTTPS, and it has no "
                + $"certificate for {string.Join(", ", site.Names)}. Give --acme MAIL, or --cert and --key");
        }

        AddRoute(entrance);
        AddBackend(entrance.Section);
        return EntryOf(entrance, needsTls);
    }

    private SiteEntry AddWithTls(Entrance? chosen, List<Entrance> plain)
    {
        if (chosen is { HasTls: false })
        {
            throw new FormatException($"--frontend is '{frontend}', expected one that has a bind line with ssl");
        }

        if (!CertificateFile.All(static c => char.IsAsciiLetterOrDigit(c) || "/._-".Contains(c)))
        {
            throw new AmbiguousEditException($"the certificate's path, {CertificateFile}, would need quotes");
        }

        var secure = chosen is null ? OnPort(HttpsPort, withTls: true) : [chosen];
        plain = chosen is not null && plain.Contains(chosen) ? [chosen] : plain;
        bool needsPlain = site.Contact is not null || secure.Count == 0;
        if (secure.Count > 1 || plain.Count > 1 || (plain.Count == 0 && needsPlain))
        {
            throw secure.Count > 1 ? NoSingle(secure, HttpsPort) : NoSingle(plain, HttpPort);
        }

        var home = (secure.FirstOrDefault() ?? plain[0]).Section;
        var acme = site.Contact is null ? null : new AcmeAddition(draft, site).Make(home);
        var entry = secure is [var known] ? EntryOf(known, hasTls: true) : new(HasTls: true, HttpsPort);
        plain.ForEach(entrance => AddPlainRules(entrance, acme?.Map, redirects: entry.Port == HttpsPort));
        string certificate = _lines.Certificate(CertificateFile, acme?.Name);
        if (secure is [var existing])
        {
            // The first certificate is the default one, so the new one comes last.
            draft.InsertBelow(home.With("bind", "ssl-f-use")[^1], home.Indent + certificate);
            AddRoute(existing);
        }
        else
        {
            AddTlsFrontend(plain[0], certificate);
        }

        AddBackend(home);
        return entry;
    }

    private List<Entrance> OnPort(int port, bool withTls) => _entrances.FindAll(e => e.Ports(withTls).Contains(port));

    private static AmbiguousEditException NoSingle(List<Entrance> found, int port) => new(found.Count == 0
        ? $"no frontend in HTTP mode listens on port {port}. --frontend NAME chooses another one"
        : $"{string.Join(" and ", found.Select(static e => e.Proxy.Name))} listen on port {port}. "
            + "--frontend NAME chooses one");

    private bool HasCertificate(Entrance entrance)
    {
        var covered = entrance.CertificateNames(draft).SelectMany(static names => names).ToHashSet();
        return site.Names.All(name => TlsOffer.Covers(covered, name));
    }

    private void RefuseKnownName()
    {
        var lines = draft.Sections.SelectMany(static section => section.Lines.Prepend(section.Header));
        if (lines.FirstOrDefault(l => l.Keyword != "server" && HostCondition.Mentions(l, site.Names)) is { } known)
        {
            throw new AmbiguousEditException($"{known.Place} has one of the site's names already");
        }
    }

    private void AddRoute(Entrance entrance)
    {
        var section = entrance.Section;
        RefuseHostRules(section);
        if (section.Lines.Find(RouteOrder.EndsEachRequest) is { } last)
        {
            throw new AmbiguousEditException($"{last.Place} ends each request before it could reach the site");
        }

        static bool SetsHost(ConfigLine line) => string.Join(' ', line.Words.Take(3)) == WebSite.HostSetter;
        bool hasAddress = site.Names.Any(static name => System.Net.IPAddress.IsValid(name));
        if (hasAddress && section.Lines.Find(SetsHost) is { } setter)
        {
            throw new AmbiguousEditException($"{setter.Place} may give the requests for an address to another site");
        }

        InsertRules(section, new RouteOrder(draft, section).Next(), _lines.Route);
        RefuseGuardedServers(section);
    }

    private void RefuseGuardedServers(ConfigSection entrance)
    {
        if (!IsForced)
        {
            new ServerGuards(draft).RequireNoWayAround(site.Servers, entrance);
        }
    }

    private static void RefuseHostRules(ConfigSection section)
    {
        var guards = section.Lines.Where(RouteOrder.TurnsAway);
        if (guards.FirstOrDefault(line => HostCondition.Of(line, section).IsNegated) is { } rule)
        {
            throw new AmbiguousEditException($"{rule.Place} turns away the host names that it does not know");
        }
    }

    /// <param name="next">The line above which they go. Without one they go to the end, but for its default.</param>
    private void InsertRules(ConfigSection section, ConfigLine? next, params IEnumerable<string> rules)
    {
        var lines = rules.Select(rule => section.Indent + rule);
        next ??= section.Last.Keyword == "default_backend" ? section.Last : null;
        if (next is null)
        {
            draft.InsertBelow(section.Last, lines);
            return;
        }

        draft.InsertAbove(next, lines);
    }

    /// <param name="map">That of ACME's challenges, or null without ACME.</param>
    private void AddPlainRules(Entrance plain, string? map, bool redirects)
    {
        var section = plain.Section;
        var rules = section.With("http-request", "redirect", "use_backend");
        bool IsChallengeForAll(ConfigLine rule) => !HostCondition.Of(rule, section).ReadsHost
            && rule.Words.Any(word => word.Contains($"map({map})", StringComparison.Ordinal));
        int challenge = map is null ? -1 : rules.FindIndex(IsChallengeForAll);
        List<string> added = map is not null && challenge < 0 ? [_lines.Challenge(map)] : [];
        added.AddRange(redirects && !RedirectsAll(plain) ? [_lines.Redirect] : []);
        if (added.Count > 0)
        {
            var later = rules.Skip(challenge + 1).SkipWhile(static rule => rule.Word(1) == "set-src");
            InsertRules(section, later.FirstOrDefault(), added);
        }
    }

    /// <summary>The first site with TLS gets a frontend for it, on the addresses of the plain one.</summary>
    private void AddTlsFrontend(Entrance plain, string certificate)
    {
        const string Name = "https", Port = ":80";
        var section = plain.Section;
        var binds = section.With("bind").FindAll(static bind => bind.Word(1).EndsWith(Port, StringComparison.Ordinal));
        static bool IsSimple(ConfigLine bind) => !bind.IsConditional && !bind.Text.AsSpan().ContainsAny(",$\"'")
            && bind.Words.Skip(2).All(static option => option is "v4v6" or "v6only" or "transparent");
        var inTheWay = draft.Config.Proxies.FirstOrDefault(static proxy =>
            proxy.Name == Name || proxy.Binds.Any(static bind => bind.EndPoint?.Port == HttpsPort));
        if (inTheWay is not null)
        {
            throw new AmbiguousEditException($"no frontend in HTTP mode has TLS on port 443, and {inTheWay.Place} is "
                + "in the way of a new one. --frontend NAME chooses another one");
        }

        var special = binds.Find(static bind => !IsSimple(bind)) ?? section.Lines.Find(RouteOrder.TurnsAway)
            ?? new RouteOrder(draft, section).Gates.FirstOrDefault();
        if (special is not null || binds.Count == 0)
        {
            throw new AmbiguousEditException(
                $"port 443 needs a frontend, and {(special ?? section.Header).Place} may belong there too");
        }

        RefuseGuardedServers(section);
        bool hasCiphers = draft.Remaining.Any(static line => line.Keyword == WebSite.CiphersKeyword);
        string options = hasCiphers ? WebSite.TlsOptions : $"{WebSite.TlsOptions} ciphers {WebSite.Ciphers}";
        string Listener(ConfigLine bind) => string.Join(' ',
            ["  bind", $"{bind.Word(1)[..^Port.Length]}:{HttpsPort}", .. bind.Words.Skip(2), options]);
        string[] header = [HeaderLike(section, $"frontend {Name}") + ConfigDraft.SharedMark];
        var inherited = section.Lines.Where(static line => line.Words.ToArray() is ["mode" or "log" or "timeout", ..]
            or ["option", "httplog"]).Where(static line => line.Word(1) is not ("server" or "connect" or "check"));
        draft.AppendSection(LastWithDefaultsOf(section),
        [
            .. header, .. binds.Select(bind => $"{Listener(bind)} strict-sni"), $"  {certificate}",
            .. inherited.Select(static line => $"  {line.Text.Trim()}"), .. WebSite.ForwardingLines("https"),
            $"  {_lines.Route}",
        ], section);
    }

    private static string HeaderLike(ConfigSection model, string header) =>
        model.From is { } defaults ? $"{header} from {defaults}" : header;

    /// <summary>The backend gets the frontend's defaults, and what a site needs beyond them.</summary>
    private void AddBackend(ConfigSection frontendSection)
    {
        var defaults = draft.DefaultsOf(frontendSection).SelectMany(static section => section.Lines).ToList();
        bool Inherits(string setting) =>
            defaults.Exists(line => line.Words.Take(2).SequenceEqual(setting.Split(' ')[..2]));
        var settings = WebSite.BackendDefaults.Where(setting => !Inherits(setting)).ToList();
        settings.InsertRange(0, frontendSection.With("mode").Count > 0 ? ["mode http"] : []);
        draft.AppendSection(LastWithDefaultsOf(frontendSection),
        [
            HeaderLike(frontendSection, $"backend {_lines.Backend}"), .. settings.Select(static line => $"  {line}"),
            .. BackendLines(),
        ], frontendSection);
    }

    private static ConfigSection LastWithDefaultsOf(ConfigSection section) => section.Header.File.Sections
        .SkipWhile(other => other != section).TakeWhile(static other => other.Kind != "defaults").Last();
}
