using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Language;
using Buoy.Balancer.Rules;
using Buoy.Http;
using Buoy.Http.FastCgi;
using Buoy.Http.Http2;

namespace Buoy.Balancer.Extensions.FastCgi;

/// <summary>An HTTP health check over FastCGI.</summary>
internal sealed class FastCgiCheck(FastCgiApplication application, int bufferSize) : ITranslatedExchange
{
    private readonly FastCgiResponse _response = new(bufferSize, StatusTexts.Reason, null);

    public bool IsOver => _response.IsComplete || _response.HasFailed;

    public byte[] Send(ReadOnlySpan<byte> request)
    {
        var head = new StoredHeaders(request);
        var parameters = new CgiParameters();
        var records = new ByteQueue();

        // If the target names no script, the application itself reports the failure.
        _ = application.AddTarget(parameters, HttpMessage.PathOf(head.Second));
        parameters.Add("SERVER_PROTOCOL"u8, head.Start[(head.Start.LastIndexOf((byte)' ') + 1)..].TrimEnd("\r\n"u8));
        parameters.Add("SERVER_NAME"u8, head.Find("host"u8));
        parameters.Add("CONTENT_LENGTH"u8, ByteText.Bytes($"{request.Length - head.Length}"));
        FastCgiApplication.WriteStart(records, parameters, head);
        if (request.Length > head.Length)
        {
            FastCgiRecords.Write(records, RecordType.Input, request[head.Length..]);
        }

        FastCgiRecords.Write(records, RecordType.Input, default);
        _response.Begin(head.First.SequenceEqual("HEAD"u8), takesChunks: false);
        return records.Bytes.ToArray();
    }

    public byte[] Receive(ReadOnlySpan<byte> frames, out byte[] reply)
    {
        _response.Read(frames);
        byte[] text = _response.HasFailed ? [] : _response.Output.ToArray();
        _response.Skip(text.Length);
        reply = [];
        return text;
    }
}
