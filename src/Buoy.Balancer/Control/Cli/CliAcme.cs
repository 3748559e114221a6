using System.Globalization;
using System.Text;

namespace Buoy.Balancer.Control.Cli;

/// <summary>The runtime API's commands for ACME certificates (management manual of 3.2, "acme").</summary>
internal static class CliAcme
{
    public static CliReply Status(CliContext c, string[] _)
    {
        var s = new StringBuilder("# certificate\tsection\tstate\texpiration date (UTC)\texpires in\t"
            + "scheduled date (UTC)\tscheduled in\n");
        foreach (var (certificate, state, expires, due) in c.Plane.Acme.Status())
        {
            s.Append(CultureInfo.InvariantCulture, $"{certificate.Name}\t{certificate.Section}\t{state}\t")
                .Append(When(expires)).Append('\t').Append(When(due)).Append('\n');
        }

        return new CliReply(s.ToString());
    }

    /// <summary>Formats a time and the time that remains until then.</summary>
    private static string When(DateTimeOffset time)
    {
        var left = time > DateTimeOffset.UtcNow ? time - DateTimeOffset.UtcNow : TimeSpan.Zero;
        return string.Create(
            CultureInfo.InvariantCulture, $"{time:yyyy-MM-ddTHH:mm:ssZ}\t{left.Days}d {left:h\\hmm\\mss\\s}");
    }

    public static CliReply Renew(CliContext c, string[] w)
    {
        if (w.Length < 3)
        {
            return CliReply.Error("'acme renew' expects the name of a certificate");
        }

        if (c.Plane.Acme.Renew(w[2]))
        {
            return CliReply.Done;
        }

        return CliReply.Error($"Can't renew '{w[2]}': it is no certificate with 'acme'.");
    }
}
