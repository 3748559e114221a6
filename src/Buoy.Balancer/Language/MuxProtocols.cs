namespace Buoy.Balancer.Language;

/// <summary>The values of <c>proto</c> on a <c>server</c> line and in <c>switch-mode</c>.</summary>
internal static class MuxProtocols
{
    public static IReadOnlyList<string> All { get; } = ["h1", "h2", "fcgi", "none"];
}
