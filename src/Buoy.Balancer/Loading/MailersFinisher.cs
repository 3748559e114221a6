using Buoy.Balancer.Language;
using Buoy.Balancer.Mailers;

namespace Buoy.Balancer.Loading;

/// <summary>Checks the references from <c>email-alert</c> to mailers sections.</summary>
internal static class MailersFinisher
{
    /// <summary>
    /// Finds the mailers section of each <c>email-alert</c>. Called when all sections have been read.
    /// </summary>
    public static void Finish(
        LoadingContext context, IEnumerable<ProxyBuilder> proxies, IReadOnlyList<MailersParser> mailers)
    {
        var used = new HashSet<string>();
        foreach (var p in proxies.Where(p => p.Settings.EmailAlert is not null))
        {
            var alert = p.Settings.EmailAlert!;
            if (!alert.Complete)
            {
                context.Add(Severity.Warning,
                    $"config : {p.TypeName} '{p.Name}' sends no mail, because its 'email-alert' lines must give all of "
                    + "mailers, from and to.");
                p.Settings.EmailAlert = null;
            }
            else if (!mailers.Any(m => m.Name == alert.Mailers))
            {
                context.Add(Severity.Alert, $"config : Proxy '{p.Name}': unable to find mailers '{alert.Mailers}'.");
            }
            else
            {
                used.Add(alert.Mailers!);
            }
        }

        foreach (var m in mailers.Where(m => !used.Contains(m.Name)))
        {
            context.Add(Severity.Warning, $"config : Removing incomplete section 'mailers {m.Name}'.");
        }
    }
}
