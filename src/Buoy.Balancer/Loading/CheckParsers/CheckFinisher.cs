using Buoy.Balancer.Configuration;
using Buoy.Balancer.Health;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Loading.CheckParsers;

/// <summary>
/// Validates the health check settings that can be judged only after the whole section has been read.
/// </summary>
internal static class CheckFinisher
{
    public static void Check(LoadingContext context, ProxyBuilder proxy, GlobalConfig global)
    {
        var s = proxy.Settings;
        string name = $"{proxy.TypeName} '{proxy.Name}'";
        if (s.Check == CheckKind.External)
        {
            External(context, proxy, global);
        }
        else
        {
            foreach (string which in (string[])["command", "path"])
            {
                if ((which == "command" ? s.CheckRules.Command : s.CheckRules.Path) is not null)
                {
                    context.Add(Severity.Warning,
                        $"config : 'external-check {which}' is ignored, because {name} lacks 'option external-check'.");
                }
            }
        }

        string rule = s.TcpCheckOption && s.CheckRules.Tcp.Count > 0
            ? ", and no connect rule names one" : "";

        // A server without an address, for example because of unset environment variables, may get its address and port
        // at run time.
        foreach (var server in proxy.Servers.Where(
            v => v is { Check: true, MapPort: true, CheckPort: null, CheckAddressPort: null }
                && v.Host is not ("" or "*" or "0.0.0.0")))
        {
            if (ConnectsElsewhere(server.HealthCheck ?? s))
            {
                continue;
            }

            // HAProxy starts if the server has a name in place of an address.
            string text =
                $"config : {name}: server '{server.Name}' cannot be checked, because it has no port{rule}. Give it the "
                + "option port.";
            if (System.Net.IPAddress.TryParse(server.Host, out _))
            {
                context.Add(Severity.Alert, text);
            }
            else
            {
                context.Advise(text);
            }
        }

        if (s.Check != CheckKind.Http && !s.InheritedHttpRules && s.CheckRules.Http.Count > 0)
        {
            context.Add(Severity.Warning,
                $"config : the http-check rules of {name} never run. Add 'option httpchk'.");
        }

        if (!s.TcpCheckOption && !s.InheritedTcpRules && s.CheckRules.Tcp.Count > 0)
        {
            context.Add(Severity.Warning,
                $"config : the tcp-check rules of {name} never run. Add 'option tcp-check'.");
        }
    }

    /// <summary>Returns true if the first connect rule of the check has its own port.</summary>
    private static bool ConnectsElsewhere(ICheckedSection s) =>
        RulesOf(s).OfType<CheckConnect>().FirstOrDefault() is { Port: not null } or { PortExpression: not null };

    /// <summary>The rules that apply to the section's kind of check.</summary>
    public static IReadOnlyList<CheckStep> RulesOf(ICheckedSection s)
    {
        if (s.Check == CheckKind.Http)
        {
            return s.CheckRules.Http;
        }

        if (s.TcpCheckOption)
        {
            return s.CheckRules.Tcp;
        }

        return [];
    }

    private static void External(LoadingContext context, ProxyBuilder proxy, GlobalConfig global)
    {
        string head = $"config : Proxy '{proxy.Name}' : ";
        if (!global.ExternalCheck)
        {
            context.Add(Severity.Alert,
                $"{head}'option external-check' needs the line external-check in the global section.");
        }

        var rules = proxy.Settings.CheckRules;
        if (rules.Command is null)
        {
            context.Add(Severity.Alert,
                $"{head}'option external-check' has no program to run. Add external-check command PROGRAM.");
        }

        if (!global.InsecureForkWanted)
        {
            context.Add(Severity.Warning, $"{head}'option external-check' starts programs. Allow that with "
                + "insecure-fork-wanted in the global section.");
        }

        if (rules.Command is { } command && !command.StartsWith('/') && rules.Path is null)
        {
            context.Add(Severity.Alert,
                $"config : Proxy '{proxy.Name}': the check's program cannot be found. Give its full path, or add "
                + "'external-check path'.");
        }
    }
}
