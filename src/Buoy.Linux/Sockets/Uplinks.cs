namespace Buoy.Linux.Sockets;

/// <summary>The interfaces that have a default route, from proc_net(5).</summary>
public static class Uplinks
{
    public static IReadOnlyCollection<string> Names() =>
    [
        .. Rows("route").Where(static r => r is [_, _, _, _, _, _, _, "00000000", ..]).Select(static r => r[0]),
        .. Rows("ipv6_route").Where(static r => r is [_, "00", .., not "lo"]).Select(static r => r[^1]),
    ];

    private static List<string[]> Rows(string table)
    {
        // Reading a router's full table would stall the daemon's event loop.
        const int max = 1000;
        try
        {
            return [.. File.ReadLines($"/proc/thread-self/net/{table}").Take(max)
                .Select(static line => line.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries))];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }
}
