using System.Net;
using Buoy.Control;
using Buoy.Features.Sites;
using Buoy.Features.Sites.Editing;
using Buoy.Shell.Language;

namespace Buoy.Features.Holds;

/// <summary>
/// The host names for which there is evidence that the cluster serves them. Any haproxy.cfg may serve a name that it
/// does not have, so an unknown name may still be right. It does no I/O.
/// </summary>
internal sealed class KnownSites
{
    private readonly HashSet<string> _names = [];

    /// <summary>The names of each backend, and those of each certificate that no route has.</summary>
    private readonly List<string[]> _sites = [];

    public IReadOnlyCollection<string> Names => _names;

    /// <summary>An address, as scanners ask for it, is not taken for a site.</summary>
    public void Add(IEnumerable<string> hosts) => _names.UnionWith(
        from host in hosts
        let name = host.Split(':')[0].TrimEnd('.').ToLowerInvariant()
        where HoldInput.IsSite(name) && !IPAddress.TryParse(name, out _)
        select name);

    public void Add(ConfigDraft draft)
    {
        var backends = ListedSite.Of(draft).GroupBy(static site => site.Backend);
        List<string[]> routed = [.. backends.Select(static same => same.SelectMany(static s => s.Names).ToArray())];
        var certificates = Entrance.Of(draft).SelectMany(entrance => entrance.CertificateNames(draft));
        _sites.AddRange(routed);
        _sites.AddRange(certificates.Select(names => names.Except(routed.SelectMany(static n => n)).ToArray()));
        Add(_sites.SelectMany(static names => names));
    }

    /// <summary>A certificate for <c>*.example.com</c> confirms no name below it, since it covers each typo.</summary>
    public bool Has(string name) => _names.Any(new PausedSite(name, null, []).Covers);

    public string Suggestion(string name) => NameSuggestions.DidYouMean(name, _names)
        ?? $"the cluster serves {string.Join(", ", _names.Order(StringComparer.Ordinal).Take(10))}";

    /// <summary>Returns the other names that lead to the same site, as far as that is known.</summary>
    public IEnumerable<string> AliasesOf(string name)
    {
        var pause = new PausedSite(name, null, []);
        string twin = name.Split('.', 2) is ["www" or "*", var rest] ? rest : $"www.{name}";
        var together = _sites.Where(names => names.Any(pause.Covers)).SelectMany(static names => names);
        return together.Append(twin).Where(other => _names.Contains(other) && !pause.Covers(other)).Distinct();
    }
}
