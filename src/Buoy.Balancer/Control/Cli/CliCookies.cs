using Buoy.Balancer.Configuration;

namespace Buoy.Balancer.Control.Cli;

/// <summary>enable and disable dynamic-cookie, set dynamic-cookie-key (management manual 9.3).</summary>
internal static class CliCookies
{
    public static CliReply Enable(CliContext c, string[] words, bool on)
    {
        if (Find(c, words, 3, out var cookies) is { } wrong)
        {
            return wrong;
        }

        return Changed(() => cookies?.Change(enabled: on));
    }

    public static CliReply SetKey(CliContext c, string[] words)
    {
        if (Find(c, words, 3, out var cookies) is { } wrong)
        {
            return wrong;
        }

        if (words.Length < 5 || words[4].Length == 0)
        {
            return CliReply.Error("String value expected.");
        }

        return Changed(() => cookies?.Change(key: words[4]));
    }

    private static CliReply Changed(Action change)
    {
        change();
        return CliReply.Done;
    }

    private static CliReply? Find(CliContext c, string[] words, int at, out State.DynamicCookies? cookies)
    {
        cookies = null;
        if (words.Length <= at)
        {
            return CliReply.Error("A backend name is expected.");
        }

        if (c.Plane.FindProxyOrId(ProxySide.Backend, words[at]) is not { } backend)
        {
            return CliReply.Error("No such backend.");
        }

        cookies = c.Plane.State.DynamicCookies[backend.Config.Index];
        return null;
    }
}
