using Buoy.Cib;
using Buoy.Shell.Top;

namespace Buoy.Web;

/// <summary>What this node's balancer serves, as its runtime API lists it.</summary>
/// <param name="Binds">By frontend. It is empty for a balancer of 0.7.0, like the backends.</param>
/// <param name="Backends">By frontend.</param>
/// <param name="Names">By the certificate's file.</param>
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

    /// <summary>The help that follows an unknown command has no tabs.</summary>
    private static List<string[]> Lines(string text, int columns) =>
        [.. text.Split('\n').Skip(1).Select(static line => line.Split('\t')).Where(f => f.Length >= columns)];
}
