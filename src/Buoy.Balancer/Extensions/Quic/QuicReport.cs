using System.Globalization;
using System.Text;
using Buoy.Balancer.Control.Cli;
using Buoy.Linux;

namespace Buoy.Balancer.Extensions.Quic;

/// <summary>
/// <c>show quic [FORMAT] [all | CONNECTION]</c>. Values that ngtcp2 does not report are shown as a dash.
/// </summary>
internal static unsafe class QuicReport
{
    /// <summary>
    /// How long to wait for the shards, which normally respond within one iteration of their event loop.
    /// </summary>
    private const int TimeoutMs = 1000;

    private const string Usage = """
        Usage: show quic [help|<format>] [all|<id>]
          oneline  a line for each connection (the default)
          stream   with its requests
          full     all fields
          tp,sock,cc,mux  some of them: transport parameters, addresses, congestion control, requests
        """;

    private const string Heading = "# conn/frontend                     state   in_flight infl_p lost_p         "
        + "Local Address           Foreign Address      local & remote CIDs\n";

    private static readonly string[] Fields = ["tp", "sock", "cc", "mux"];

    public static CliReply Show(QuicService service, string[] words)
    {
        long? only = null;
        if (words is [.., ['0', 'x', .. var digits]]
            && long.TryParse(digits, NumberStyles.HexNumber, CultureInfo.InvariantCulture, out long number))
        {
            only = number;
        }

        // No connection is kept after its close, so "all" adds none.
        string format = string.Join(' ', only is not null || words is [.., "all"] ? words[..^1] : words);
        string[] fields = format switch
        {
            "" => only is null ? [] : Fields,
            "oneline" => [],
            "full" => Fields,
            "stream" => ["mux"],
            _ => format.Split(','),
        };
        if (fields.Except(Fields).FirstOrDefault() is { } unknown)
        {
            if (format == "help")
            {
                return CliReply.Note(Usage);
            }

            return CliReply.Error($"'{unknown}' is not supported.\n{Usage}");
        }

        var parts = Array.ConvertAll(service.Shards, static _ => new TaskCompletionSource<string>());
        service.OnEachShard(shard => parts[shard.Host.Shard.Id].SetResult(string.Concat(
            shard.Connections.Where(c => only is null || c.Number == only).Select(c => Describe(c, fields)))));
        if (Task.WaitAll([.. parts.Select(static p => p.Task)], TimeoutMs))
        {
            return new CliReply(
                (fields.Length == 0 ? Heading : "") + string.Concat(parts.Select(static p => p.Task.Result)));
        }

        return CliReply.Error("A thread did not respond in time.");
    }

    private static string Describe(Http3Connection c, string[] fields)
    {
        Ngtcp2.PathInfo info;
        Ngtcp2.ngtcp2_conn_get_conn_info_versioned(c.Native, Ngtcp2.InfoVersion, &info);
        var shard = c.Shard.Host.Shard;
        var theirs = ConnectionId.Of(Ngtcp2.ngtcp2_conn_get_dcid(c.Native));
        string name = $"0x{c.Number:x}[{shard.Id:00}]";
        if (fields.Length == 0)
        {
            return $"{$"{name}/{shard.Config.Proxies[c.Listener.Bind.Proxy].Name}",-35} "
                + $"{(c.IsEstablished ? "ESTAB" : "HDSHK")}   {info.InFlight,9}      -      - {c.Local,23} "
                + $"{c.Remote,23} {c.UsedId} {theirs}\n";
        }

        string state = c.IsEstablished ? "opened" : "handshake";
        int goAway = c.IsLeaving ? 1 : 0;
        var text = new StringBuilder($"* {name}: scid={c.UsedId} dcid={theirs}\n"
            + $"  st={state} goaway={goAway}\n");
        var ours = QuicConnection.ParametersOf(c.Shard.Service.Settings, shard.Config.Global.BufferSize);
        foreach (string field in fields)
        {
            _ = text.Append(field switch
            {
                "tp" => $"  loc. TPs: midle_timeout={ours.IdleTimeout / QuicShard.Millisecond}ms "
                    + $"mudp_payload_sz={ours.MaxDatagram} md={ours.Window} msd_bidi_r={ours.StreamWindow} "
                    + $"ms_bidi={ours.Streams}\n",
                "sock" => $"  local_addr={c.Local} foreign_addr={c.Remote}\n",
                "cc" => $"  srtt={info.SmoothedRtt / QuicShard.Millisecond} "
                    + $"rttmin={info.MinRtt / QuicShard.Millisecond} "
                    + $"cwnd={info.Window} in_flight={info.InFlight}\n",
                _ => $"  hreq={c.Live} glitches={c.Glitches} buffered={c.Buffered}\n" + string.Concat(
                    c.Streams.Values.Select(static s => $"    id={s.Id} buffered={s.Output.Length}\n")),
            });
        }

        return text.ToString();
    }
}
