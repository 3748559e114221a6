using Buoy.Features.Setup;
using Buoy.Replication;

namespace Buoy.Features.Sites.Editing;

/// <summary>
/// The edit of <c>buoy site remove</c>: the rules that choose a site's backend, and what only they have needed. It does
/// no I/O, and throws <see cref="AmbiguousEditException"/>.
/// </summary>
internal sealed class SiteRemoval(ConfigDraft draft, IReadOnlyList<string> asked)
{
    private readonly List<HostRoute> _routes = HostRoute.Of(draft);

    /// <summary>Returns all names of the site. They are none if the files do not have it.</summary>
    public List<string> Make()
    {
        var own = _routes.FindAll(route => route.Condition.Names.Exists(asked.Contains));
        List<string> names = [.. own.SelectMany(static route => route.Condition.Names).Distinct()];
        var naming = draft.Remaining.Where(line => HostCondition.Mentions(line, asked))
            .Union(own.Select(static route => route.Line)).Select(static line => $"{line.Place}: {line.Text.Trim()}");
        AmbiguousEditException.Advising("remove the site from these lines", [.. naming], () => Remove(own, names));
        return names;
    }

    private static bool IsNamedBy(ConfigLine line, string section) =>
        line.Words.Skip(1).SelectMany(static word => word.Split('(', ')', ',', '/')).Contains(section);

    private void Remove(List<HostRoute> own, List<string> names)
    {
        RefuseUnclear(own, names);
        if (own.Count == 0)
        {
            return;
        }

        var lines = new SiteLines(names);
        own.ForEach(route => draft.Remove(route.Line));
        draft.Remaining.Where(lines.IsOwnRule).ToList().ForEach(draft.Remove);
        foreach (var route in own)
        {
            RemoveUnusedAcls(route);
            RemoveCertificates(route.Entrance, lines);
        }

        own.Select(static route => route.Backend).Distinct().ToList().ForEach(name => RemoveBackend(name, names));
        own.Select(static route => route.Entrance.Section).Distinct().ToList().ForEach(RemoveSharedFrontend);
        RemoveSharedAcme();
        draft.Notes.AddRange(draft.Remaining.Where(line => HostCondition.Mentions(line, names))
            .Select(static line => $"{line.Place} names the site too, and stays"));
    }

    private void RefuseUnclear(List<HostRoute> own, List<string> names)
    {
        if (own.Find(static route => !route.Condition.IsOnlyNames || route.IsComputed) is { } mixed)
        {
            throw new AmbiguousEditException($"{mixed.Line.Place} looks at more than the site's names");
        }

        bool isWholeSite = own.TrueForAll(route => asked.Contains(route.Backend)) || names.TrueForAll(asked.Contains);
        if (!isWholeSite)
        {
            throw new AmbiguousEditException($"{own[0].Line.Place} is for {string.Join(", ", names.Except(asked))} "
                + "too. To remove the whole site, give all its names");
        }

        if (own.Count > 0)
        {
            return;
        }

        if (draft.Remaining.FirstOrDefault(line => HostCondition.Mentions(line, asked)) is { } named)
        {
            throw new AmbiguousEditException($"{named.Place} names the site, but no use_backend line is just for it");
        }

        if (_routes.Find(static r => r.IsComputed || r.Condition is { ReadsHost: true, Names: [] }) is { } unclear)
        {
            throw new AmbiguousEditException($"no line names the site, but {unclear.Line.Place} may route it");
        }
    }

    private void RemoveUnusedAcls(HostRoute route)
    {
        var section = route.Entrance.Section;
        var used = section.Lines.Where(draft.IsKept).SelectMany(line => HostCondition.Of(line, section).Acls);
        route.Condition.Acls.Except(used).ToList().ForEach(draft.Remove);
    }

    /// <summary>Only a certificate that is this site's by its file's name, or by its order, is removed.</summary>
    private void RemoveCertificates(Entrance entrance, SiteLines site)
    {
        var otherSites = _routes.Where(r => draft.IsKept(r.Line)).SelectMany(static r => r.Condition.Names).ToList();
        foreach (var line in entrance.Section.With("ssl-f-use").Where(draft.IsKept))
        {
            string? domains = line.Words.SkipWhile(static word => word != "domains").ElementAtOrDefault(1);
            string file = line.Word(2);
            bool isOwn = domains?.Split(',').All(site.Names.Contains)
                ?? file == site.CertificateFile(draft.Files[0].Path);
            var covered = draft.Config.Certificates.Certificates.GetValueOrDefault(file)?.Facts.HostNames.ToHashSet();
            bool servesOthers = domains is null && otherSites.Exists(name => TlsOffer.Covers(covered ?? [], name));
            if (isOwn && !servesOthers)
            {
                draft.Remove(line);
                draft.Notes.Add($"{file} is no longer loaded. Where it exists it has a private key, so delete it");
            }
        }
    }

    private void RemoveBackend(string name, List<string> names)
    {
        if (draft.Sections.Find(section => section.Kind == "backend" && section.Name == name) is not { } backend)
        {
            return;
        }

        // A backend that has the site's name is not named by a line that only compares a host with that name.
        bool isSiteName = names.Contains(name);
        bool Uses(ConfigLine line) => isSiteName
            ? line.Keyword is "use_backend" or "default_backend" && line.Word(1) == name
            : IsNamedBy(line, name) || (line.Keyword == "use_backend" && line.Word(1).Contains('%'));
        if (draft.Remaining.Except(backend.Lines).FirstOrDefault(Uses) is { } user)
        {
            draft.Notes.Add($"the backend {name} stays, because {user.Place} may use it");
            return;
        }

        draft.Remove(backend);
    }

    private void RemoveSharedFrontend(ConfigSection section)
    {
        bool leadsNowhere = !section.With("use_backend", "default_backend", "ssl-f-use").Exists(draft.IsKept);
        if (ConfigDraft.IsShared(section.Header) && leadsNowhere)
        {
            draft.Remove(section);
        }
    }

    /// <summary>A list of certificates may order one too, so the parser's knowledge decides.</summary>
    private void RemoveSharedAcme()
    {
        var removed = draft.Sections.SelectMany(static s => s.With("ssl-f-use")).Where(line => !draft.IsKept(line));
        var files = removed.Select(static line => line.Word(2)).ToHashSet();
        if (draft.Config.Acme.Count == 0 || !draft.Config.Acme.All(order => files.Contains(order.File)))
        {
            return;
        }

        draft.Sections.FindAll(static s => s.Kind == "acme" && ConfigDraft.IsShared(s.Header)).ForEach(draft.Remove);
        foreach (var global in draft.Sections.Where(static section => section.Kind == "global"))
        {
            global.With(WebSite.Experimental).FindAll(ConfigDraft.IsShared).ForEach(draft.Remove);
            if (ConfigDraft.IsShared(global.Header) && !global.Lines.Exists(draft.IsKept))
            {
                draft.Remove(global.Header);
            }
        }
    }
}
