namespace Buoy.Network.GuardHost;

/// <summary>IPv4's rp_filter (RFC 3704).</summary>
internal static class ReversePath
{
    /// <summary>
    /// Returns whether the kernel drops a packet that arrives on this interface unless the reply would leave by it too.
    /// </summary>
    public static bool IsStrict(string link) => Math.Max(Setting("all"), Setting(link)) == 1;

    private static int Setting(string link)
    {
        try
        {
            return File.ReadAllText($"/proc/sys/net/ipv4/conf/{link}/rp_filter")[0] - '0';
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return 0;
        }
    }
}
