using Buoy.Balancer.Language;

namespace Buoy.Balancer.Expressions.Samples.Fetches;

/// <summary>
/// Fetches on data that is kept from a request and its response, such as captured headers (manual 7.3.6).
/// </summary>
internal static unsafe class CaptureFetches
{
    public static IEnumerable<FetchEntry> Entries() =>
    [
        new("capture.req.hdr", "integer", SampleType.Str, SampleSource.Request, RequestSlot),
        new("capture.res.hdr", "integer", SampleType.Str, SampleSource.Response, ResponseSlot),
        new("http_first_req", "", SampleType.Bool, SampleSource.Request, FirstRequest),
    ];

    private static bool RequestSlot(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        Slot(scope, scope.Captures?.Request, arguments.Integer(0, 0), ref sample);

    private static bool ResponseSlot(SampleScope scope, SampleArguments arguments, ref Sample sample) =>
        Slot(scope, scope.Captures?.Response, arguments.Integer(0, 0), ref sample);

    private static bool Slot(SampleScope scope, ArraySegment<RetainedText>? slots, long index, ref Sample sample) =>
        index >= 0 && index < slots?.Count && slots.Value[(int)index].IfSet is { } text
            && sample.SetCopy(scope, text.Bytes);

    private static bool FirstRequest(SampleScope scope, SampleArguments arguments, ref Sample sample)
    {
        sample.SetBool(scope.FirstRequest);
        return true;
    }
}
