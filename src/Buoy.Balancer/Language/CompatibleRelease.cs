namespace Buoy.Balancer.Language;

/// <summary>The release of HAProxy that conditions, variables and version texts name.</summary>
internal static class CompatibleRelease
{
    /// <summary><c>$HAPROXY_BRANCH</c>.</summary>
    public const string Branch = "3.2";

    /// <summary>The packages provide the same number (packaging/debian).</summary>
    public const string Version = Branch + ".26";
}
