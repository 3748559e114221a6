using System.Text;
using Buoy.Balancer.Language;
using Buoy.Tls;

namespace Buoy.Balancer.Control.Cli;

/// <summary>The runtime API commands for OCSP responses (management manual 9.3).</summary>
internal static class CliOcsp
{
    /// <summary>Lists the certificate IDs of all OCSP responses, or prints one response as text or base64.</summary>
    public static CliReply Show(CliContext c, string[] w)
    {
        var all = CliCertificates.Store(c).Certificates.Values.Select(static o => o.Status).OfType<OcspResponse>()
            .DistinctBy(static s => Convert.ToHexString(s.Certificate)).ToList();
        if (w.Length > 3)
        {
            var one = CliCertificates.Store(c).Certificates.GetValueOrDefault(w[^1])?.Status
                ?? all.Find(s => Convert.ToHexStringLower(s.Certificate) == w[^1]);
            if (one is null)
            {
                return CliReply.Error("No loaded certificate has this ID.");
            }

            return new CliReply(w[3] == "base64" ? Convert.ToBase64String(one.Der) + "\n" : Text(one));
        }

        var s = new StringBuilder("# Certificate IDs\n");
        foreach (var status in all)
        {
            // The ID holds the hash of the issuer's name, the hash of its key and the serial number, each after its DER
            // header.
            string id = Convert.ToHexString(status.Certificate);
            s.Append("Certificate ID key : ").Append(id.ToLowerInvariant()).Append("\n Certificate ID:\n")
                .Append("   Issuer Name Hash: ").Append(id.AsSpan(NameAt, HashLength))
                .Append("\n   Issuer Key Hash: ").Append(id.AsSpan(KeyAt, HashLength))
                .Append("\n   Serial Number: ").Append(id.AsSpan(KeyAt + HashLength + 4)).Append('\n');
        }

        return new CliReply(s.ToString());
    }

    private const int NameAt = 30, HashLength = 40, KeyAt = NameAt + HashLength + 4;

    /// <summary>Installs a new OCSP response for the certificate that it refers to.</summary>
    public static CliReply Set(CliContext c, string[] w)
    {
        string? text = c.Session.Payload ?? w.ElementAtOrDefault(3);
        if (text is not { Length: > 0 })
        {
            return CliReply.Error(HaproxyTexts.OcspResponseExpected);
        }

        byte[] reply = new byte[text.Length];
        if (!Convert.TryFromBase64String(text, reply, out int length))
        {
            return CliReply.Error(HaproxyTexts.OcspResponseNotBase64);
        }

        if (OcspResponse.Read(reply[..length]) is { } status
            && (status.IsUnknown || status.Until <= DateTimeOffset.UtcNow))
        {
            return CliReply.Error(
                $"OCSP single response: {(status.IsUnknown ? "certificate status is unknown" : "no longer valid")}.");
        }

        if (CliCertificates.Store(c).SetStatus(reply[..length]))
        {
            return CliReply.Note("OCSP Response updated!");
        }

        return CliReply.Error("The OCSP response is for a certificate that is not loaded, or from another issuer.");
    }

    /// <summary>Lists the state of each <c>ocsp-update</c>, ordered by the time of the next update.</summary>
    public static CliReply Updates(CliContext c, string[] _) => new(
        "OCSP Certid | Path | Next Update | Last Update | Successes | Failures | Last Update Status | "
        + "Last Update Status (str)\n" + string.Concat(c.Plane.Statuses.All.OrderBy(static u => u.Next).Select(
            static u => $"{Convert.ToHexStringLower(u.Query!.Id)} | {u.Path} | {Time(u.Next)} | {Time(u.Last)} | "
                + $"{u.Successes} | {u.Failures} | {u.Result.Code} | {u.Result.Text}\n")));

    private static string Time(DateTimeOffset? time)
    {
        if (time is { } known)
        {
            return Expressions.Samples.StrfTime.Format("%d/%b/%Y:%T %z", Linux.LocalTime.At(known), "");
        }

        return "-";
    }

    /// <summary>Requests a new OCSP response at once. The result is reported in the log.</summary>
    public static CliReply Update(CliContext c, string[] w)
    {
        if (w.Length < 4)
        {
            return CliReply.Error("'update ssl ocsp-response' expects a filename");
        }

        string? problem = CliCertificates.Store(c).Certificates.ContainsKey(w[3])
            ? c.Plane.Statuses.Update(w[3])
            : "No such certificate is loaded. 'show ssl cert' lists the names";
        if (problem is null)
        {
            return CliReply.Done;
        }

        return CliReply.Error($"{problem}.\nCan't send ocsp request for {w[3]}!");
    }

    /// <summary>
    /// Formats an OCSP response as text. Empty lines get a space, because an empty line would end the command's output.
    /// </summary>
    internal static string Text(OcspResponse? status) =>
        status?.Print().Replace("\n\n", "\n \n", StringComparison.Ordinal) ?? "";
}
