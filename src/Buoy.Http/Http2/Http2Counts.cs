namespace Buoy.Http.Http2;

/// <summary>A connection's counters of frames and errors, for the statistics.</summary>
public struct Http2Counts
{
    public int Headers;
    public int Data;
    public int Settings;
    public int Resets;
    public int GoAways;
    public int ConnectionErrors;
    public int StreamErrors;
}
