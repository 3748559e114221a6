using Buoy.Cib;
using Buoy.Shell.Top;

namespace Buoy.Features.Web;

/// <summary>What this node's balancer serves, as its runtime API lists it.</summary>
/// <param name="Binds">The bind addresses of each frontend.</param>
/// <param name="Backends">The backends of each frontend.</param>
/// <param name="Names">The SNI names of each certificate file.</param>
internal sealed record SiteFacts(
    ILookup<string, string> Binds, ILookup<string, string> Backends, ILookup<string, string> Names)
{
    public static SiteFacts Ask(CibDocument cib) =>
        Parse(BalancerState.Run(cib, "show frontends") ?? "", BalancerState.Run(cib, "show ssl sni") ?? "");

    public static SiteFacts Parse(string frontends, string names)
    {
        const int NameColumn = 1, FileColumn = 4;
        var routes = Lines(frontends, 3);

        // A star alone marks the default certificate.
        var named = Lines(names, FileColumn + 1).Where(static f => f[NameColumn] != "*");
        return new(
            routes.Where(static f => f[1] == "bind").ToLookup(static f => f[0], static f => f[2]),
            routes.Where(static f => f[1] == "backend").ToLookup(static f => f[0], static f => f[2]),
            named.ToLookup(static f => f[FileColumn], static f => f[NameColumn]));
    }

    /// <summary>
    /// Splits a table into rows of fields. This also drops the help text that is returned for an unknown command, since
    /// it has no tabs.
    /// </summary>
    private static List<string[]> Lines(string text, int columns) =>
        [.. text.Split('\n').Skip(1).Select(static line => line.Split('\t')).Where(f => f.Length >= columns)];
}
