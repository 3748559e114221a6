using System.Text;

namespace Buoy.Features.Migrate;

/// <summary>The lines of a <c>udp-lb</c> section that a TCP listener does not have.</summary>
internal static class KeepalivedUdp
{
    public static readonly string[] Checks = ["DNS_CHECK", "UDP_CHECK"];

    private const int Dns = 53, Ntp = 123, Syslog = 514;

    public static string Flows(KeepalivedStatement service, int port, string balance)
    {
        service.Take("protocol")!.Remark = "UDP servers now see a node's address as the source. Allow the nodes where "
            + "the source matters: RADIUS clients, DNS access lists and views, syslog's host names";
        if (KeepalivedServices.Persistence(service) is { } persistence)
        {
            persistence.Remark = "a hash of the client's address keeps it on its server, without a time limit";
            balance = "source\n  hash-type consistent";
        }

        // IPVS keeps a flow for five minutes. Queries come from ever new ports, and would fill maxconn in that time.
        bool balancesEach = service.Take("ops") is not null || port is Dns or Ntp;
        return $"  balance {balance}\n" + (balancesEach ? "  proxy-requests 1\n" : "  timeout client 5m\n")
            + port switch { Dns or Ntp => "  proxy-responses 1\n", Syslog => "  proxy-responses 0\n", _ => "" };
    }

    /// <summary>A section has one check, so the first server's counts.</summary>
    public static string Check(List<KeepalivedStatement> checks)
    {
        string rules = Rules(checks[0]);
        checks.FindAll(c => Rules(c) != rules).ForEach(static c => c.Refuse("this server gets the first one's check"));
        return $"  option udp-check\n{rules}";
    }

    private static string Rules(KeepalivedStatement check)
    {
        if (check.Name == "DNS_CHECK")
        {
            // The pattern expects the query's ID, the response bit, and the code NOERROR.
            return $"  udp-check send-binary {Query(check)}\n  udp-check expect rbinary ^B0018..0\n";
        }

        var payload = check.Take("payload");
        var reply = check.Take("require_reply");
        if ((payload ?? reply) is null)
        {
            return "";
        }

        string request = payload is null ? "00" : Hex(payload, wildcards: false);
        string rules = $"  udp-check send-binary {request}\n";
        if (reply is not null)
        {
            rules += $"  udp-check expect rbinary ^{Hex(reply, wildcards: true).PadRight(2, '.')}\n";
        }

        return rules;
    }

    private static string Hex(KeepalivedStatement line, bool wildcards)
    {
        string digits = string.Concat(line.Words.Skip(1)).ToUpperInvariant();
        bool hasValidLength = digits.Length % 2 == 0 && (wildcards || digits.Length > 0);
        if (hasValidLength && digits.All(c => char.IsAsciiHexDigit(c) || (wildcards && c == 'X')))
        {
            return digits.Replace('X', '.');
        }

        throw line.Wrong(digits, "pairs of hexadecimal digits");
    }

    /// <summary>Builds the DNS query (RFC 1035, 4.1) as hexadecimal digits.</summary>
    private static string Query(KeepalivedStatement check)
    {
        var type = check.Take("type");
        var name = check.Take("name");
        int number = type?.Value.ToUpperInvariant() switch
        {
            "A" => 1, "NS" => 2, "CNAME" => 5, "SOA" or null => 6, "MX" => 15, "TXT" => 16, "AAAA" => 28,
            _ => throw type.Wrong(type.Value, "A, NS, CNAME, SOA, MX, TXT or AAAA"),
        };
        var labels = (name?.Value ?? "").Split('.', StringSplitOptions.RemoveEmptyEntries)
            .Select(Encoding.UTF8.GetBytes).ToList();
        if (labels.Exists(static label => label.Length >= 64))
        {
            throw name!.Wrong(name.Value, "a domain name");
        }

        var encoded = labels.Select(static label => $"{label.Length:X2}{Convert.ToHexString(label)}");
        return $"B00101000001000000000000{string.Concat(encoded)}00{number:X4}0001";
    }
}
