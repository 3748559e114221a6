using Buoy.Balancer.Language;

namespace Buoy.Balancer.Expressions.Samples;

/// <summary>
/// Captured text of one request and its response, by slot (<c>capture request header</c>, <c>declare capture</c>).
/// Slots are counted per direction from 0.
/// </summary>
internal sealed class CaptureStore
{
    private RetainedText[] _slots = [];
    private int _request, _response;

    public ArraySegment<RetainedText> Request => new(_slots, 0, _request);

    public ArraySegment<RetainedText> Response => new(_slots, _request, _response);

    /// <summary>Resets the store to as many empty slots as the frontend declares.</summary>
    public void Reset(int requestSlots, int responseSlots)
    {
        _request = requestSlots;
        _response = responseSlots;
        if (_slots.Length < _request + _response)
        {
            Array.Resize(ref _slots, _request + _response);
        }

        for (int i = 0; i < _request + _response; i++)
        {
            (_slots[i] ??= new()).Clear();
        }
    }
}
